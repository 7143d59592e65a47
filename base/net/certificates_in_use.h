#pragma once
// The certificate files of this process's ports and outgoing connections. Owner: any thread.

#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace warren::net {

struct CertificateFile {
  std::string path;
  /// The contents that are in use. It is empty if each connection reads the file again.
  std::string pem{};
  auto operator<=>(const CertificateFile&) const = default;
};

class CertificatesInUse {
 public:
  /// The object is never freed, because other threads may use it while the process exits.
  static CertificatesInUse& of_process() {
    static auto* const all = new CertificatesInUse;
    return *all;
  }

  /// The file is listed for as long as `user` exists. An empty path is ignored.
  void add(std::weak_ptr<const void> user, CertificateFile file) {
    if (file.path.empty()) return;
    const std::lock_guard guard(lock_);
    std::erase_if(uses_, [](const auto& use) { return use.first.expired(); });
    uses_.emplace_back(std::move(user), std::move(file));
  }
  std::set<CertificateFile> files() const {
    const std::lock_guard guard(lock_);
    std::set<CertificateFile> all;
    for (const auto& [user, file] : uses_)
      if (!user.expired()) all.insert(file);
    return all;
  }

 private:
  mutable std::mutex lock_;
  std::vector<std::pair<std::weak_ptr<const void>, CertificateFile>> uses_;
};

}  // namespace warren::net
