#pragma once
// The checks of the stream's two copies after a migration has ended.

#include "tests/simulation/migration/history.h"

namespace warren::simulation::sites {

/// A check that fails throws a Violation.
class StreamCopies {
 public:
  StreamCopies(Cluster& old, Cluster& here, const History& history)
      : old_(old), here_(here), history_(history) {}

  /// Reads both copies for check(). Returns false if one cannot be read.
  bool read();
  /// The applications have ended on the broker `filled`. Returns the number of duplicates that the
  /// account reports for the stream.
  std::uint64_t check(const boost::json::object& account, const Cluster& filled,
                      bool may_duplicate);

 private:
  void check_messages(const Cluster& site, std::uint64_t duplicates_max) const;
  void check_offsets(const boost::json::object& account) const;
  void check_prefix(const Cluster& site, const StreamMessages& seen, const char* invariant) const;

  Cluster &old_, &here_;
  const History& history_;
  std::map<const Cluster*, StreamMessages> copies_, checked_;
  std::uint64_t equal_below_{UINT64_MAX};  ///< the end of the copy at the first `finish`
};

}  // namespace warren::simulation::sites
