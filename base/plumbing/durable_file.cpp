#include "base/plumbing/durable_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <system_error>

namespace warren {
namespace {

Error durable_file_error(const std::string& what, int error) {
  return make_error(Errc::io, "cannot " + what + ": " + std::generic_category().message(error));
}

bool set_file_owner(int fd, FileOwner owner, const std::string& path,
                    const std::string& directory) {
  struct stat model {};
  if (owner == FileOwner::of_directory && ::geteuid() == 0 &&
      ::stat(directory.c_str(), &model) == 0)
    (void)!::fchown(fd, model.st_uid, model.st_gid);
  const bool has_other_owner = owner == FileOwner::unchanged &&
                               ::lstat(path.c_str(), &model) == 0 && S_ISREG(model.st_mode) &&
                               model.st_uid != ::geteuid();
  return !has_other_owner || ::fchown(fd, model.st_uid, model.st_gid) == 0;
}

}  // namespace

Result<void> replace_file(const std::string& path, std::string_view bytes, mode_t mode,
                          FileOwner owner) {
  const std::string fresh = path + ".new", directory = path.substr(0, path.rfind('/') + 1) + ".";
  ::unlink(fresh.c_str());
  const int fd = ::open(fresh.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
  if (fd < 0) {
    const int error = errno;
    return durable_file_error("write " + path, error);
  }
  const bool has_owner = set_file_owner(fd, owner, path, directory);
  const bool is_replaced = has_owner && write_all(fd, bytes) && ::fsync(fd) == 0 &&
                           std::rename(fresh.c_str(), path.c_str()) == 0;
  const int error = errno;
  ::close(fd);
  if (is_replaced) return sync_directory(directory);
  ::unlink(fresh.c_str());
  return durable_file_error((has_owner ? "write " : "keep the owner of ") + path, error);
}

Result<void> sync_directory(const std::string& directory) {
  const int fd = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  const bool is_synced = fd >= 0 && sync_if_possible(fd);
  const int error = errno;
  if (fd >= 0) ::close(fd);
  if (is_synced) return {};
  return durable_file_error("sync " + directory, error);
}

bool write_all(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(fd, bytes.data(), bytes.size());
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) return false;
    bytes.remove_prefix(static_cast<std::size_t>(written));
  }
  return true;
}

bool sync_if_possible(int fd) { return ::fsync(fd) == 0 || errno == EINVAL || errno == ENOTSUP; }

}  // namespace warren
