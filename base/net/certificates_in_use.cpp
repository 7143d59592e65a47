#include "base/net/certificates_in_use.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <utility>

#include "base/regular_file.h"

namespace warren::net {

/// The object is never freed, because other threads may use it while the process exits.
CertificatesInUse& CertificatesInUse::of_process() {
  static auto* const all = new CertificatesInUse;
  return *all;
}

void CertificatesInUse::add(std::weak_ptr<const void> user, CertificateFile file) {
  if (file.path.empty()) return;
  const std::lock_guard guard(lock_);
  users_[std::move(file)].push_back(std::move(user));
}

std::set<CertificateFile> CertificatesInUse::collect() {
  const std::lock_guard guard(lock_);
  std::set<CertificateFile> all;
  for (auto& [file, users] : users_) {
    std::erase_if(users, [](const auto& user) { return user.expired(); });
    if (!users.empty() || file.pem.empty()) all.insert(file);
  }
  std::erase_if(users_, [](const auto& one) { return one.second.empty(); });
  return all;
}

Result<std::shared_ptr<TlsContext>> make_listed_context(const TlsOptions& options) {
  auto context = TlsContext::make(options);
  if (!context) return context;
  for (const std::string& path : {options.cert_file, options.ca_file})
    if (auto pem = read_regular_file(path))
      CertificatesInUse::of_process().add(*context, {path, std::move(*pem)});
  return context;
}

std::string modification_times(std::initializer_list<std::string> paths) {
  std::string times;
  for (const std::string& file : paths) {
    struct stat facts {};
    if (::stat(file.c_str(), &facts) != 0) facts = {};
    times += fmt::format("{}.{} {} {}\n", facts.st_ctim.tv_sec, facts.st_ctim.tv_nsec,
                         facts.st_size, facts.st_ino);
  }
  return times;
}

}  // namespace warren::net
