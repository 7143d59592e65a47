#pragma once
// The part of a cluster or of a backup that --vhost and --queue select. Pure.

#include <boost/json/value.hpp>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "base/result.h"
#include "node/backup/saved_queue.h"

namespace warren::access {
class Patterns;
}

namespace warren::backup {

class Selection {
 public:
  /// Selects everything.
  Selection() = default;
  /// `pattern` is a regular expression that is searched in the names of queues and of delayed
  /// exchanges. Errors: invalid_argument.
  static Result<Selection> make(std::optional<std::string> vhost,
                                std::optional<std::string> pattern);
  /// Selects only the queues that have exactly this name.
  static Selection named(std::optional<std::string> vhost, std::string name);

  bool takes_vhost(const std::string& vhost) const { return !vhost_ || *vhost_ == vhost; }
  bool takes(const QueueName& queue) const;
  bool everything() const { return !vhost_ && !pattern_; }
  const std::optional<std::string>& vhost() const { return vhost_; }
  const std::optional<std::string>& pattern() const { return pattern_; }

  /// Removes what is not selected from a definitions document. A vhost keeps the users that have
  /// permissions in it. A pattern removes the other queues, their bindings, and all shovels.
  void narrow(boost::json::value& document) const;
  /// As narrow(), but a pattern also removes all users and permissions, and the vhosts in which it
  /// selects nothing. `stores` names the exchanges that keep messages.
  /// Errors: not_found, if the vhost or the pattern selects nothing. An empty backup would hide
  /// such a mistake until the day of the restore.
  Result<> narrow_for_backup(boost::json::value& document, const std::set<QueueName>& stores) const;

 private:
  std::optional<std::string> vhost_, pattern_;
  std::shared_ptr<access::Patterns> matcher_;  ///< null when the pattern is a name
};

}  // namespace warren::backup
