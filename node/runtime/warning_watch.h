#pragma once
// Looks for expiring certificates, differing settings, and a shortage of descriptors or inodes. The
// findings go to the log and to the WarningBoard. Owner: the loop's thread.

#include <array>
#include <boost/json/object.hpp>
#include <memory>

#include "cluster/transport/calls/warning_board.h"

namespace warren::server {

class Node;

inline constexpr const char* kCertificateExpired = "certificate_expired";
inline constexpr const char* kCertificateExpiring = "certificate_expiring";
inline constexpr const char* kSettingDiffers = "setting_differs";
inline constexpr const char* kDescriptorsLow = "descriptors_low";
inline constexpr const char* kInodesLow = "inodes_low";
inline constexpr std::array kWarningKinds{kCertificateExpired, kCertificateExpiring,
                                          kSettingDiffers, kDescriptorsLow, kInodesLow};

/// The watch runs for as long as the result exists. Requires: `node` outlives it.
std::shared_ptr<void> start_warning_watch(Node& node);
/// The warnings that concern this node.
transport::NodeWarnings own_warnings(const Node& node);
/// The answer to the control method node_warnings.
boost::json::object warning_report(const Node& node);

}  // namespace warren::server
