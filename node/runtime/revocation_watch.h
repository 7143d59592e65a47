#pragma once
// Keeps the process's store of revocation lists up to date, and tells the operator of its state.
// Owner: the loop's thread.

#include <boost/json/object.hpp>
#include <future>
#include <memory>
#include <vector>

#include "base/log.h"
#include "base/net/revocation_report.h"
#include "node/config/config.h"

namespace warren::server {

/// Reads the lists that the settings name. A faulty file stops no start.
/// Requires: the encryption between nodes is configured, and no port is open yet.
void open_revocation_lists(const config::Config& config, Logger& log);

/// The rows of the control method list_revocation_lists.
std::vector<boost::json::object> revocation_list_rows();

class RevocationWatch {
 public:
  /// Lets another thread look at the files, and returns the result of its last look. That is null
  /// unless lists are checked.
  std::shared_ptr<const net::RevocationReport> tick(Logger& log);

 private:
  std::future<bool> reading_;
};

}  // namespace warren::server
