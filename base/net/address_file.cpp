#include "base/net/address_file.h"

#include <fmt/format.h>

#include <sstream>

#include "base/net/resolver.h"
#include "base/plumbing/durable_file.h"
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
  return replace_file(path, text, 0600);
}

}  // namespace warren::net
