#include "node/control/views/unserved_queues.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "cluster/transport/calls/call_args.h"
#include "node/control/admin_values.h"
#include "node/queues/serving_member.h"
#include "node/stats/copy_survey.h"

namespace warren::server {

namespace json = boost::json;

namespace {

class UnservedListing {
 public:
  UnservedListing(AdminCall call, json::object result)
      : call_(std::move(call)), result_(std::move(result)) {}

  bool show(const metadata::QueueDef& def, const broker::QueueEstimate& estimate,
            const CopySurvey::Names& silent) {
    if (call_.sink->closed()) return false;
    const auto* leader =
        call_.broker().catalogue().find_member(serving_member(call_.broker().queues(), def));
    // A leader that answers was elected after the rows were gathered, and is not missing.
    const bool is_missing =
        leader != nullptr && (!def.moves() || !is_within_reach(*call_.app, *leader, silent));
    json::object row = down_row(call_.node, def, is_missing ? leader->name : "");
    ++(estimate.messages.is_known() ? estimated_ : unknown_);
    put_estimate(row, estimate);
    call_.sink->row(row);
    return true;
  }

  void finish(const CopySurvey::Names& silent) {
    if (call_.sink->closed() || !call_.goes_on()) return;
    if (!silent.empty()) result_["silent_members"] = strings_json(silent);
    const bool shows_counts = std::ranges::any_of(
        transport::wanted_columns(call_.args),
        [](const std::string& name) { return name.starts_with("message") || name == "consumers"; });
    if (estimated_ + unknown_ != 0 && shows_counts)
      result_["table_warning"] = fmt::format(
          "some queues are unavailable; the counts of {} are estimated from a copy, "
          "and those of {} are unknown (see the column 'counts')",
          estimated_, unknown_);
    call_.sink->done(result_);
  }

 private:
  /// A copy does not know which messages the clients hold, so all of them count as ready.
  static void put_estimate(json::object& row, const broker::QueueEstimate& estimate) {
    row["counts"] = estimate.messages.certainty();
    if (const auto consumers = estimate.consumers.value()) row["consumers"] = *consumers;
    if (!estimate.messages.is_known()) return;
    row["counted_on"] = estimate.node;
    for (const char* key : {"messages", "messages_ready"}) row[key] = *estimate.messages.value();
    for (const char* key : {"message_bytes", "message_bytes_ready"})
      row[key] = estimate.bytes.value().value_or(0);  // All bodies may be empty.
    if (const auto stored = estimate.stored.value()) row["stored_bytes"] = *stored;
  }

  const AdminCall call_;
  json::object result_;
  std::uint64_t estimated_{0}, unknown_{0};
};

class EstimatingSink final : public transport::CallSink {
 public:
  explicit EstimatingSink(AdminCall call) : call_(std::move(call)) {}

  bool row(const json::object& row) override {
    if (text_in(row, "counts") != "unknown") return call_.sink->row(row);
    if (const auto* def =
            call_.broker().catalogue().find_queue(text_in(row, "vhost"), text_in(row, "name")))
      held_.push_back(def->uid);
    return true;
  }
  void done(const json::value& result) override {
    if (held_.empty()) return call_.sink->done(result);
    list_unserved_queues(call_, std::move(held_), result.as_object());
  }
  void on_failure(const Error& error) override { call_.sink->fail(error); }
  bool closed() const override { return call_.sink->closed(); }
  Millis deadline_ms() const override { return call_.sink->deadline_ms(); }
  const transport::PeerIdentity& peer() const override { return call_.sink->peer(); }

 private:
  const AdminCall call_;
  std::vector<metadata::QueueUid> held_;
};

}  // namespace

void list_unserved_queues(const AdminCall& call, std::vector<metadata::QueueUid> queues,
                          json::object result) {
  CopySurvey::Names silent;
  if (const auto* names = result.if_contains("silent_members"))
    for (const json::value& name : names->as_array()) silent.emplace_back(name.as_string().c_str());
  const auto listing = std::make_shared<UnservedListing>(call, std::move(result));
  survey_copies(call.node, {"list_queues", std::move(queues), std::move(silent),
                            std::bind_front(&UnservedListing::show, listing),
                            std::bind_front(&UnservedListing::finish, listing)});
}

AdminCall with_estimated_counts(AdminCall call) {
  call.sink = std::make_shared<EstimatingSink>(call);
  return call;
}

void member_copy_counts(AdminCall& call) {
  const auto* uids = call.args.if_contains("uids");
  if (uids == nullptr || !uids->is_array())
    return call.sink->fail(Errc::invalid_argument, "'uids' is not a list");
  call.in_slices("member_copy_counts", [next = std::size_t{0}](const AdminCall& asked) mutable {
    const json::array& all = asked.args.at("uids").get_array();
    if (next == all.size()) return false;
    boost::system::error_code invalid;
    const auto uid = all[next++].to_number<metadata::QueueUid>(invalid);
    const CopyCounts counts = invalid ? CopyCounts() : copy_counts(*asked.app, uid);
    if (counts.applied != 0 || counts.consumers != 0)
      asked.sink->row({{"uid", uid},
                       {"applied", counts.applied},
                       {"messages", counts.messages},
                       {"bytes", counts.bytes},
                       {"stored", counts.stored},
                       {"consumers", counts.consumers}});
    return true;
  });
}

}  // namespace warren::server
