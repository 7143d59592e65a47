#pragma once
// Looks for expiring certificates, differing settings, kept stores, and a shortage of descriptors
// or inodes. The findings go to the log and to a WarningBoard. Owner: the node, on the loop's
// thread.

#include <array>
#include <boost/json/object.hpp>
#include <memory>

#include "cluster/transport/calls/warning_board.h"

namespace warren::server {

class Node;

inline constexpr const char* kCertificateExpired = "certificate_expired";
inline constexpr const char* kCertificateExpiring = "certificate_expiring";
inline constexpr const char* kRevocationListMissing = "revocation_list_missing";
inline constexpr const char* kRevocationListExpiring = "revocation_list_expiring";
inline constexpr const char* kRevocationListUnused = "revocation_list_unused";
inline constexpr const char* kSettingDiffers = "setting_differs";
inline constexpr const char* kDescriptorsLow = "descriptors_low";
inline constexpr const char* kInodesLow = "inodes_low";
inline constexpr const char* kStoreKept = "store_kept";
inline constexpr std::array kWarningKinds{
    kCertificateExpired,  kCertificateExpiring, kSettingDiffers,        kDescriptorsLow,
    kInodesLow,           kStoreKept,           kRevocationListMissing, kRevocationListExpiring,
    kRevocationListUnused};

class WarningWatch {
 public:
  /// The checks run on the node's loop for as long as the watch exists.
  explicit WarningWatch(Node& node);

  /// The warnings of this node and of the members that it reaches.
  std::shared_ptr<const transport::WarningBoard> board() const { return board_; }
  /// The warnings that concern this node.
  transport::NodeWarnings own() const;
  /// The answer to the control method node_warnings.
  boost::json::object report() const;

 private:
  class Checks;

  const Node& node_;
  std::shared_ptr<transport::WarningBoard> board_;
  std::shared_ptr<Checks> checks_;
};

}  // namespace warren::server
