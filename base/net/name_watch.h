#pragma once
// Notices that a host name has got other addresses, so that connections to the former ones are not
// kept for ever. Owner: one thread; the lookups run on others.

#include <chrono>
#include <memory>
#include <string>

namespace warren::net {

class NameWatch {
 public:
  static constexpr std::chrono::seconds kInterval{5};

  /// Begins the first lookup.
  explicit NameWatch(std::string host);

  /// Whether two lookups so far have given different addresses. A failed lookup changes nothing, so
  /// connections outlast an outage of DNS. The call begins a lookup if one is due, and never waits.
  bool has_moved();

 private:
  struct Lookups;
  void look_up_if_due();

  std::shared_ptr<Lookups> lookups_;
  std::chrono::steady_clock::time_point due_;
};

}  // namespace warren::net
