#include "storage/disc/log_secret.h"

#include <fmt/format.h>

#include <charconv>
#include <filesystem>
#include <random>

#include "base/bytes.h"
#include "storage/disc/log_files.h"

namespace warren::storage {
namespace {

constexpr std::string_view kSecretMark = "secret.log.base-";  // then <last older file>-<value>

std::optional<LogSecret> parse_secret_mark(std::string_view name) {
  if (!name.starts_with(kSecretMark)) return {};
  const char* const end = name.data() + name.size();
  LogSecret secret;
  const auto file = std::from_chars(name.data() + kSecretMark.size(), end, secret.last_older_file);
  if (file.ec != std::errc{} || file.ptr == end || *file.ptr != '-') return {};
  const auto value = std::from_chars(file.ptr + 1, end, secret.value);
  if (value.ec != std::errc{} || value.ptr != end) return {};
  return secret;
}

}  // namespace

LogSecret LogSecret::renew(const std::string& directory, std::uint64_t last_older_file) {
  std::random_device device;
  const LogSecret secret{std::uniform_int_distribution<std::uint64_t>()(device), last_older_file};
  write_mark(directory,
             fmt::format("{}/{}{}-{}", directory, kSecretMark, last_older_file, secret.value));
  return secret;
}

std::optional<LogSecret> LogSecret::read(const std::string& directory) {
  std::error_code failed;
  for (const auto& entry : std::filesystem::directory_iterator(directory, failed))
    if (auto secret = parse_secret_mark(entry.path().filename().string())) return secret;
  return {};
}

std::string LogSecret::encode() const {
  std::string out;
  ByteWriter(out).u64(value);
  return out;
}

bool LogSecret::is_in(std::string_view batch_head) const {
  return batch_head.size() >= kSecretHeadBytes &&
         batch_head.substr(kSecretHeadBytes - sizeof value, sizeof value) == encode();
}

}  // namespace warren::storage
