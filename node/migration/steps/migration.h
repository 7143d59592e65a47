#pragma once
// A running migration on the metadata's leader: its view of the old broker, and its parts. Pure.

#include <memory>
#include <string>
#include <vector>

#include "node/migration/core/part.h"

namespace warren::migration {

class Ending;
class TopologySync;

class Migration {
 public:
  Migration(Env& env, Record record);
  ~Migration();

  /// Without `may_end`, the migration does not begin to close its record.
  void tick(bool may_end);
  /// A command has stored this record.
  void follow(Record record);
  void retry();
  void survey_soon() { survey_at_ = 0; }
  bool is_closing() const;
  bool has_ended() const;

  Context& context() { return context_; }
  Report report(Millis since, bool with_rows = false) const;
  /// The totals and the rows of the queues.
  json::object summary() const;
  /// The summary with the clients and the obstacles.
  json::object status() const;

 private:
  void survey_if_due();
  void on_surveyed(Result<EstateRef> estate);
  void make_parts();
  void report_old_broker(Report& report) const;

  Context context_;
  std::vector<std::unique_ptr<Part>> parts_;
  TopologySync* topology_{nullptr};  ///< one of `parts_`
  std::unique_ptr<Ending> ending_;
  Millis survey_at_{0};
  bool surveying_{false};
  std::string survey_error_;
  Lifetime lifetime_;
};

}  // namespace warren::migration
