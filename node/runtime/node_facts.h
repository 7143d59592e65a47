#pragma once
// The facts that a node measures about itself, and that the table of conditions judges.

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/net/revocation_report.h"
#include "node/runtime/certificate_expiry.h"
#include "node/runtime/shared_settings.h"

namespace warren::server {

struct HostFacts {
  std::size_t descriptors{0}, descriptors_max{0};
  std::string data_dir;
  /// A file system without a fixed number of inodes reports a total of 0.
  std::uint64_t inodes{0}, free_inodes{0};
  std::vector<std::string> kept_stores;
};

struct NodeFacts {
  std::string name;
  Millis now_ms{0};  ///< wall time
  HostFacts host;
  std::set<CertificateExpiry> certificates;
  std::shared_ptr<const net::RevocationReport> revocation;  ///< null unless lists are checked
  SettingValues settings;
  std::map<std::string, SettingValues> settings_of_members;
  std::string definitions_fault{};  ///< why the definitions that the node follows are not applied
};

}  // namespace warren::server
