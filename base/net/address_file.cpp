#include "base/net/address_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <sstream>
#include <system_error>

#include "base/net/resolver.h"
#include "base/regular_file.h"

namespace warren::net {

AddressFile::Entries AddressFile::read() const {
  constexpr std::size_t kFileBytesMax = 1 << 20;
  Entries entries;
  const Result<std::string> text = read_regular_file(path, kFileBytesMax);
  if (!text) return entries;
  std::istringstream lines(*text);
  std::string line;
  if (!std::getline(lines, line) || line != owner) return entries;
  // A last line without its line feed was cut short.
  while (std::getline(lines, line) && !lines.eof()) {
    std::istringstream words(line);
    std::string peer, address;
    int port = 0;
    words >> peer >> address >> port;
    if (words && words.eof() && is_numeric_address(address) && port > 0 && port <= UINT16_MAX)
      entries[peer] = {address, static_cast<std::uint16_t>(port)};
  }
  return entries;
}

Result<void> AddressFile::write(const Entries& entries) const {
  std::string text = owner + "\n";
  for (const auto& [peer, at] : entries)
    text += fmt::format("{} {} {}\n", peer, at.address, at.port);
  const std::string fresh = path + ".new";
  ::unlink(fresh.c_str());
  errno = ENOSPC;  // a short write sets no error
  const int fd = ::open(fresh.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  const bool written = fd >= 0 && ::write(fd, text.data(), text.size()) == std::ssize(text) &&
                       ::fsync(fd) == 0 && std::rename(fresh.c_str(), path.c_str()) == 0;
  const int error = errno;
  if (fd >= 0) ::close(fd);
  if (!written) {
    ::unlink(fresh.c_str());
    return make_error(
        Errc::io, fmt::format("cannot write {}: {}", path, std::generic_category().message(error)));
  }
  const int folder = ::open(path.substr(0, path.rfind('/') + 1).c_str(), O_RDONLY | O_CLOEXEC);
  if (folder >= 0) {
    ::fsync(folder);
    ::close(folder);
  }
  return {};
}

}  // namespace warren::net
