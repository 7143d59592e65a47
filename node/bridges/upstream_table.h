#pragma once
// The federation upstreams and upstream sets of all virtual hosts, and the upstreams that a policy
// selects from them. Owner: the loop's thread.

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/log.h"
#include "cluster/metadata/catalogue.h"
#include "node/access/patterns.h"
#include "node/federation/upstream.h"

namespace warren::server {

using TlsDefaults = std::map<std::string, std::string>;

/// An upstream as a policy selects it: the parameter, and its entry in a set if there is one.
class SelectedUpstream {
 public:
  /// `set_entry` is JSON, or empty. `tls` must outlive this object.
  SelectedUpstream(metadata::ParameterDef parameter, std::string set_entry, const TlsDefaults& tls);

  const std::string& name() const { return parameter_.name; }
  /// The settings, which are parsed on first use. Errors: invalid_argument for a stored parameter
  /// that was never validated.
  const Result<federation::Upstream>& settings() const;
  bool operator==(const SelectedUpstream& other) const {
    return parameter_ == other.parameter_ && set_entry_ == other.set_entry_;
  }

 private:
  metadata::ParameterDef parameter_;
  std::string set_entry_;
  const TlsDefaults& tls_;
  mutable std::optional<Result<federation::Upstream>> settings_;
};

/// The upstreams of one policy.
struct UpstreamSelection {
  /// The key is the upstream's name, followed by the exchange and queue of its entry in a set,
  /// because a set may name one upstream several times.
  using Upstreams = std::map<std::string, std::shared_ptr<const SelectedUpstream>>;
  std::string policy;
  Upstreams upstreams;
};

class UpstreamTable {
 public:
  UpstreamTable(const metadata::Catalogue& catalogue, Logger& log);

  void set_tls_defaults(TlsDefaults tls) { tls_ = std::move(tls); }
  /// Must be called when an upstream or a set has changed.
  void parameters_changed() { stale_ = true; }
  /// Must be called when the policies or parameters of the virtual host have changed.
  void forget_selections(const std::string& vhost) { selections_.erase(vhost); }
  /// Returns null if the policy selects no upstream. A name that does not exist is logged.
  std::shared_ptr<const UpstreamSelection> select(const metadata::PolicyDef& policy);

  /// A quick test without parsing. It is true for every policy that has a federation key.
  static bool may_federate(const metadata::PolicyDef& policy);

 private:
  struct Parameters {
    std::map<std::string, std::shared_ptr<const SelectedUpstream>> upstreams;
    std::map<std::string, std::string> upstream_values, set_values;
  };

  void reload();
  UpstreamSelection resolve(const metadata::PolicyDef& policy);
  void add_set(const metadata::PolicyDef& policy, const std::string& set, UpstreamSelection& out);
  void log_missing(const metadata::PolicyDef& policy, std::string_view what, std::string_view name);

  const metadata::Catalogue& catalogue_;
  Logger& log_;
  TlsDefaults tls_;
  access::Patterns patterns_{16};
  bool stale_{true};
  std::map<std::string, Parameters> vhosts_;
  /// By virtual host and by the policy's name.
  std::map<std::string, std::map<std::string, std::shared_ptr<const UpstreamSelection>>>
      selections_;
};

}  // namespace warren::server
