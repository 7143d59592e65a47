#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>

#include "node/ctl/output/terms.h"
#include "node/ctl/runners/plugins.h"

namespace warren::ctl {

Result<> write_enabled_plugins(const std::string& file, const std::set<std::string>& names) {
  std::string text = "[";
  for (const std::string& name : names)
    text += (text.size() > 1 ? "," : "") + flat(Term::atom(name));
  text += "].\n";
  const std::string temporary = file + ".new";
  const auto failed = [&](int error) {
    ::unlink(temporary.c_str());
    return make_error(
        error == EACCES || error == EPERM ? Errc::permission_denied : Errc::io,
        fmt::format("cannot write the enabled plugins file {}: {}", file, std::strerror(error)));
  };
  const std::filesystem::path folder = std::filesystem::path(file).parent_path();
  std::error_code ignored;  // the open below says what is wrong
  if (!folder.empty()) std::filesystem::create_directories(folder, ignored);
  const int fd = ::open(temporary.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
  if (fd < 0) return failed(errno);
  // When root writes the file, the service's user must still be able to write it afterwards.
  struct stat owner {};
  if (::geteuid() == 0 && ::stat(folder.c_str(), &owner) == 0)
    (void)!::fchown(fd, owner.st_uid, owner.st_gid);
  const bool written = ::write(fd, text.data(), text.size()) == static_cast<ssize_t>(text.size()) &&
                       ::fsync(fd) == 0;
  const int error = errno;
  ::close(fd);
  if (!written) return failed(error);
  if (std::rename(temporary.c_str(), file.c_str()) != 0) return failed(errno);
  return {};
}

}  // namespace warren::ctl
