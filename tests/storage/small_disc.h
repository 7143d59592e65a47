#pragma once
// A file system of a few MiB that a test can fill: a tmpfs that only this process sees, and that
// ends with it.

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cstdint>
#include <string>

namespace warren::storage {

/// Whether this program has its own mount namespace. It is set up before main(), because threads
/// keep the namespace that they started in and the store's threads live as long as the program.
inline const bool own_mounts =
    ::unshare(CLONE_NEWNS) == 0 && ::mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0;

/// Requires root (`mounted` says whether it worked), and that threads that use it are begun after
/// it.
class SmallDisc {
 public:
  SmallDisc(std::string path, int mib) : path_(std::move(path)) {
    ::mkdir(path_.c_str(), 0755);
    const std::string size = "size=" + std::to_string(mib) + "m";
    mounted_ = own_mounts && ::mount("none", path_.c_str(), "tmpfs", 0, size.c_str()) == 0;
  }
  ~SmallDisc() {
    if (mounted_) ::umount2(path_.c_str(), MNT_DETACH);
  }
  SmallDisc(const SmallDisc&) = delete;
  SmallDisc& operator=(const SmallDisc&) = delete;

  bool mounted() const { return mounted_; }
  const std::string& path() const { return path_; }
  std::uint64_t free_bytes() const {
    struct statvfs disc {};
    return ::statvfs(path_.c_str(), &disc) == 0 ? std::uint64_t{disc.f_bavail} * disc.f_frsize : 0;
  }
  /// Fills the disc with another file, except for `but` bytes.
  void fill(std::uint64_t but = 0) {
    const int fd = ::open(ballast().c_str(), O_WRONLY | O_CREAT, 0600);
    ASSERT_GE(fd, 0);
    struct stat info {};
    ASSERT_EQ(::fstat(fd, &info), 0);
    ASSERT_GT(free_bytes(), but);
    // The store's threads may take room between the two calls.
    for (std::uint64_t free = free_bytes(); free > but; free = free_bytes()) {
      if (::fallocate(fd, 0, info.st_size, static_cast<off_t>(free - but)) == 0) break;
      ASSERT_EQ(errno, ENOSPC);
    }
    ::close(fd);
  }
  void empty() { ASSERT_EQ(::unlink(ballast().c_str()), 0); }

 private:
  std::string ballast() const { return path_ + "/ballast"; }

  const std::string path_;
  bool mounted_{false};
};

}  // namespace warren::storage
