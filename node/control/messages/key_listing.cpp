#include "node/control/messages/key_listing.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "cluster/transport/auth/crypto.h"
#include "node/control/messages/queue_work.h"
#include "node/queues/queue/keys/key_report.h"
#include "node/queues/queue/queue.h"
#include "node/stats/key_reasons.h"

namespace warren::server {

namespace {

namespace json = boost::json;

const char* key_state_name(broker::KeyReport::State state) {
  using State = broker::KeyReport::State;
  switch (state) {
    case State::held: return "held";
    case State::retrying: return "retrying";
    case State::withheld: return "withheld";
    case State::free: break;
  }
  return "free";
}

/// Lets the queue read its keys until the time is over, and then surveys those that it knows.
class KeyListing final : public QueueWork {
 public:
  KeyListing(const AdminCall& call, metadata::QueueUid uid, std::size_t limit)
      : QueueWork(call, uid, "list_message_groups", call.within(kKeyListingMs) / 2),
        survey_{limit} {}

 private:
  bool step(broker::ServedQueue& served) override {
    auto* const queue = dynamic_cast<broker::Queue*>(&served);
    if (queue == nullptr) return refuse();
    broker::Browser browser = queue->browser();
    if (!std::exchange(has_begun_, true)) browser.read_keys();
    if (!survey_.after) {
      is_reading_ = browser.is_reading_keys();
      if (is_reading_ && !time_is_over()) return wait_for_it();
    }
    if (!browser.survey_keys(survey_)) return true;
    broker::LookAheadReport report;
    if (!browser.report_look_ahead(report)) return refuse();
    call_.flag("both") ? answer_with_both_lists(report) : answer_with_rows(report);
    return false;
  }

  bool refuse() const {
    call_.sink->fail(Errc::invalid_argument,
                     fmt::format("queue '{}' in vhost '{}' does not group its messages",
                                 call_.text("name"), call_.vhost()));
    return false;
  }

  json::object row_of(const broker::KeyReport& key) const {
    json::object row{{"key", printable(key.key)},
                     {"key_base64", transport::to_base64(key.key)},
                     {"state", key_state_name(key.state)},
                     {"waiting", key.waiting},
                     {"unacknowledged", key.unacknowledged}};
    for (const char* name : {"oldest_id", "oldest_age_ms", "consumer_tag", "channel", "user"})
      row[name] = nullptr;
    if (key.oldest != 0) {
      row["oldest_id"] = id_of(uid_, key.oldest);
      row["oldest_age_ms"] = std::max<Millis>(0, call_.broker().wall_ms() - key.oldest_arrived_ms);
    }
    if (key.consumer) {
      row["consumer_tag"] = printable(key.consumer->tag);
      row["channel"] = key.consumer->channel_name;
      row["user"] = key.consumer->user;
    }
    return row;
  }

  json::object summary_of(const broker::LookAheadReport& report) const {
    json::object out{{"keys", report.keys},
                     {"messages_examined", report.messages},
                     {"messages_unexamined", report.unread},
                     {"messages_without_key", report.tally.without_key},
                     {"look_ahead_full", report.is_full}};
    json::array& warnings = out["warnings"].emplace_array();
    if (report.is_full)
      warnings.emplace_back(fmt::format(
          "The look-ahead is full, so the last {} messages are not counted.", report.unread));
    else if (is_reading_)
      warnings.emplace_back(
          "The queue is still reading its keys, so later messages are not counted yet.");
    if (report.tally.without_key != 0) warnings.emplace_back(missing_key_text(report) + ".");
    return out;
  }

  void answer_with_rows(const broker::LookAheadReport& report) const {
    for (const auto& key : call_.flag("oldest") ? survey_.oldest : survey_.largest)
      call_.sink->row(row_of(key));
    call_.sink->done(summary_of(report));
  }

  void answer_with_both_lists(const broker::LookAheadReport& report) const {
    json::object out = summary_of(report);
    const auto put = [&](const char* name, const std::vector<broker::KeyReport>& keys) {
      json::array& rows = out[name].emplace_array();
      for (const auto& key : keys) rows.push_back(row_of(key));
    };
    put("largest", survey_.largest);
    put("oldest", survey_.oldest);
    call_.sink->done(out);
  }

  broker::KeySurvey survey_;
  bool has_begun_{false};
  bool is_reading_{false};  ///< when the survey began
};

}  // namespace

void list_keys_here(const AdminCall& call, metadata::QueueUid uid) {
  constexpr std::int64_t kUsualKeys = 20, kMostKeys = 100;
  const std::int64_t limit = call.number("limit", kUsualKeys);
  if (limit < 1 || limit > kMostKeys)
    return call.sink->fail(Errc::invalid_argument,
                           fmt::format("limit must be between 1 and {}", kMostKeys));
  std::make_shared<KeyListing>(call, uid, static_cast<std::size_t>(limit))->go_on();
}

}  // namespace warren::server
