#include "base/net/name_watch.h"

#include <algorithm>
#include <atomic>
#include <utility>
#include <vector>

#include "base/net/resolver.h"

namespace warren::net {

struct NameWatch::Lookups {
  void run() {
    if (auto found = query_host(host)) {
      std::ranges::sort(*found);
      if (!addresses.empty() && addresses != *found) differ = true;
      addresses = std::move(*found);
    }
    is_running = false;
  }

  std::string host;
  std::vector<std::string> addresses;  ///< only the running lookup uses them
  std::atomic<bool> is_running{false}, differ{false};
};

NameWatch::NameWatch(std::string host) : lookups_(std::make_shared<Lookups>()) {
  lookups_->host = std::move(host);
  look_up_if_due();
}

bool NameWatch::has_moved() {
  look_up_if_due();
  return lookups_->differ;
}

void NameWatch::look_up_if_due() {
  // It is never destroyed, because detached threads may call this while the process exits.
  static auto* const workers = new Workers;
  const auto now = std::chrono::steady_clock::now();
  if (now < due_) return;
  due_ = now + kInterval;
  if (is_numeric_address(lookups_->host) || lookups_->is_running.exchange(true)) return;
  if (!workers->run([lookups = lookups_] { lookups->run(); })) lookups_->is_running = false;
}

}  // namespace warren::net
