#include "node/control/views/queue_account.h"

#include <fmt/format.h>

#include "node/control/messages/queue_work.h"
#include "node/stats/queue_reasons.h"

namespace warren::server {

namespace {

namespace json = boost::json;

void put_deaths(json::object& out, const broker::Deaths& deaths) {
  using enum broker::DeathReason;
  out["expired"] = deaths[expired];
  out["dropped"] = deaths[maxlen] + deaths[delivery_limit];
  out["rejected"] = deaths[rejected];
}

json::object account_json(const broker::MessageAccount& account) {
  constexpr std::size_t kFields = 13;
  json::object out(kFields);
  out["since"] = account.since_ms;
  out["initial"] = account.initial;
  out["received"] = account.received;
  out["acknowledged"] = account.acknowledged;
  put_deaths(out, account.discarded);
  out["dead_lettered"] = account.dead_lettered.sum();
  if (account.dead_lettered.sum() != 0)
    put_deaths(out["dead_lettered_as"].emplace_object(), account.dead_lettered);
  out["purged"] = account.purged;
  out["removed"] = account.removed;
  out["refused"] = account.refused;
  out["duplicates"] = account.duplicates;
  return out;
}

std::string stalled_consumer(const broker::StallEvidence& stall) {
  if (stall.channel_name.empty() && stall.consumer_tag.empty())
    return "a client that used basic.get or cancelled its consumer";
  return fmt::format("consumer '{}' of user '{}' on {}", stall.consumer_tag, stall.user,
                     stall.channel_name);
}

}  // namespace

std::string stall_text(const metadata::QueueDef& queue, const broker::QueueStats& stats) {
  const broker::StallEvidence& stall = stats.stall;
  switch (stats.progress.stall) {
    case broker::Stall::none: break;
    case broker::Stall::no_consumer:
      return fmt::format(
          "messages have waited for {} without a consumer; start one, or delete the queue if it is "
          "obsolete",
          span_text(stall.lasted_ms));
    case broker::Stall::hung_consumer:
      return fmt::format(
          "{} holds {} unacknowledged, from message {} on, and has settled nothing for {}; restart "
          "it or close its connection, which returns the messages",
          stalled_consumer(stall), stall.count, id_of(queue.uid, stall.position),
          span_text(stall.lasted_ms));
    case broker::Stall::idle_consumers:
      return fmt::format(
          "no message has been delivered for {}, although {} is subscribed; check that it reads "
          "from its connection and has credit, or restart it",
          span_text(stall.lasted_ms), stalled_consumer(stall));
    case broker::Stall::returned_message:
      return fmt::format(
          "message {} has been returned {} times and is redelivered again and again; set a "
          "delivery-limit, or pause the queue and remove the message",
          id_of(queue.uid, stall.position), stall.count);
  }
  return {};
}

std::vector<std::string> deduplication_notes(const broker::MessageAccount& account) {
  std::vector<std::string> notes;
  if (account.duplicates != 0)
    notes.push_back(fmt::format("deduplication has dropped {} repetitions", account.duplicates));
  if (account.reused_ids != 0)
    notes.push_back(fmt::format(
        "{} messages had the message_id of an earlier one but different content, and were stored; "
        "if they are repetitions, their publisher changes a header, a property or the body in each "
        "attempt",
        account.reused_ids));
  if (account.forgotten_early != 0)
    notes.push_back(fmt::format(
        "the deduplication window has forgotten {} messages before its end, for lack of memory",
        account.forgotten_early));
  return notes;
}

void put_queue_account(json::object& row, const metadata::QueueDef& queue,
                       const broker::QueueStats& stats, Millis wall_ms) {
  const broker::QueueProgress& progress = stats.progress;
  row["oldest_message_age_ms"] =
      progress.oldest_arrived_ms == 0 ? json::value() : json::value(progress.age_ms(wall_ms));
  row["stuck"] = broker::stall_name(progress.stall);
  row["stuck_reason"] = stall_text(queue, stats);
  row["parked"] = broker::parking_name(progress.parking);
  row["limited_by"] = broker::pace_limit_name(progress.limit);
  row["message_account"] =
      stats.account.since_ms == 0 ? json::value() : account_json(stats.account);
}

}  // namespace warren::server
