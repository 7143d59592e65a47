#include "node/stats/key_reasons.h"

#include <fmt/format.h>

#include "base/text.h"

namespace warren::server {

namespace {

std::string key_state_clause(const broker::KeyReport& key) {
  using State = broker::KeyReport::State;
  switch (key.state) {
    case State::free: return "";
    case State::retrying: return ", and waits for a delayed retry";
    case State::withheld: return ", and may be held by a client of a silent node";
    case State::held: break;
  }
  if (!key.consumer)
    return ", and is held by a client that used basic.get, has cancelled its consumer or is on a "
           "silent node";
  return printable(fmt::format(", and is held by consumer '{}' of user '{}' on {}",
                               key.consumer->tag, key.consumer->user, key.consumer->channel_name));
}

}  // namespace

std::string largest_key_clause(const KeyFacts& facts) {
  const auto& key = facts.look_ahead.largest;
  if (!key || key->waiting == 0) return "";
  return fmt::format("; {} has {} waiting{}",
                     facts.shows_keys ? fmt::format("key '{}'", printable(key->key)) : "one key",
                     key->waiting, key_state_clause(*key));
}

std::string full_look_ahead_reason(const KeyFacts& facts) {
  return fmt::format(
      "the look-ahead of its message groups is full with {} messages, so the {} behind them must "
      "wait whatever their keys{}",
      facts.look_ahead.messages, facts.look_ahead.unread, largest_key_clause(facts));
}

std::string auto_ack_reason(const std::string& consumer) {
  return fmt::format(
      "consumer {} acknowledges automatically, so its messages have no order: the next message of "
      "a "
      "key does not wait for its work; let it subscribe with manual acknowledgements, or narrow "
      "the policy",
      printable(consumer));
}

std::string missing_key_text(const broker::LookAheadReport& report) {
  return fmt::format("{} of {} messages had no key for group-by '{}', and so have no order{}",
                     report.tally.without_key, report.tally.seen, printable(report.group_by),
                     report.tally.suggests_mistake()
                         ? "; check the name that the publishers use, and its upper and lower case"
                         : "");
}

}  // namespace warren::server
