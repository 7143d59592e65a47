#include "node/broker/dead_letter.h"

#include "base/bytes.h"
#include "node/message/properties.h"

#include <boost/container/static_vector.hpp>

#include <algorithm>
#include <array>
#include <map>
#include <span>
#include <utility>

namespace warren::broker {

namespace {

constexpr std::string_view kDeaths = "x-death";
/// Marks an entry of x-death that a client has published. It works like kSentBackField.
constexpr std::string_view kRepublishedField = "republished";

Result<void> append_keys(std::string_view headers, std::string_view name,
                         std::vector<std::string_view>& out) {
  amqp::RawPair pair;
  while (amqp::take_pair(headers, pair)) {
    if (pair.name != name) continue;
    if (pair.value.tag != 'A')
      return make_error(Errc::invalid_argument,
                        "invalid message: header " + std::string(name) + " must be an array");
    amqp::RawValue item;
    while (amqp::take_value(pair.value.payload, item))
      if (item.tag == 'S') out.push_back(item.payload);
    break;  // of two equal names the first counts
  }
  return {};
}

/// Of two equal names the first counts. A missing pair has no bytes.
amqp::RawPair pair_named(std::string_view pairs, std::string_view name) {
  for (amqp::RawPair pair; amqp::take_pair(pairs, pair);)
    if (pair.name == name) return pair;
  return {};
}

std::optional<std::string_view> text_named(std::string_view pairs, std::string_view name) {
  const amqp::RawValue value = pair_named(pairs, name).value;
  return value.tag == 'S' || value.tag == 'x' ? std::optional(value.payload) : std::nullopt;
}

/// The encoded entries of x-death.
std::string_view deaths_in(std::string_view headers) {
  const amqp::RawValue value = pair_named(headers, kDeaths).value;
  return value.tag == 'A' ? value.payload : std::string_view();
}

/// Replaces the first pair of that name, or appends one. Without a tag, it erases all such pairs.
struct PairEdit {
  std::string_view name;
  char tag{0};
  std::string_view payload{};
  std::uint64_t number{0};  ///< the value for the tags `l`, `T` and `t`
  bool is_written{false};
};

char* write_edit(char* at, PairEdit& edit) {
  edit.is_written = true;
  *at++ = static_cast<char>(edit.name.size());
  at = std::copy(edit.name.begin(), edit.name.end(), at);
  *at++ = edit.tag;
  if (edit.tag == 't') {
    *at++ = static_cast<char>(edit.number);
    return at;
  }
  if (edit.tag == 'l' || edit.tag == 'T') {
    store_be(at, edit.number);
    return at + sizeof edit.number;
  }
  store_be(at, static_cast<std::uint32_t>(edit.payload.size()));
  return std::copy(edit.payload.begin(), edit.payload.end(), at + sizeof(std::uint32_t));
}

/// Appends the edited table behind its length.
void append_edited(std::string& out, std::string_view pairs, std::span<PairEdit> edits) {
  constexpr std::size_t kLengthBytes = 4, kMostFraming = 10;
  const std::size_t start = out.size() + kLengthBytes;
  std::size_t most = start + pairs.size();
  for (const PairEdit& edit : edits) most += edit.name.size() + edit.payload.size() + kMostFraming;
  out.resize(most);
  char* const first = out.data() + start;
  char* at = first;
  for (amqp::RawPair pair; amqp::take_pair(pairs, pair);) {
    const auto edit = std::ranges::find(edits, pair.name, &PairEdit::name);
    if (edit == edits.end() || edit->is_written)
      at = std::copy(pair.bytes.begin(), pair.bytes.end(), at);
    else if (edit->tag != 0)
      at = write_edit(at, *edit);
  }
  for (PairEdit& edit : edits)
    if (edit.tag != 0 && !edit.is_written) at = write_edit(at, edit);
  store_be(first - kLengthBytes, static_cast<std::uint32_t>(at - first));
  out.resize(start + static_cast<std::size_t>(at - first));
}

struct EarlierDeath {
  std::string_view pairs, queue, reason;
  std::uint64_t count{1};
  bool has_stale_count{false};  ///< in `pairs`
};

EarlierDeath read_death(std::string_view pairs) {
  const std::string_view count = pair_named(pairs, "count").bytes;
  EarlierDeath death{pairs, text_named(pairs, "queue").value_or(""),
                     text_named(pairs, "reason").value_or(""), 1, count.empty()};
  if (const auto table = FieldTable::decode(count); table && !table->empty())
    death.count = static_cast<std::uint64_t>(table->begin()->second.as_int().value_or(1));
  return death;
}

/// An account of before 3.6 has an entry per death and no counts: one entry per queue and reason, with the
/// sum (asked RabbitMQ 3.10.8).
std::vector<EarlierDeath> with_counts(std::string_view entries) {
  std::vector<EarlierDeath> deaths;
  std::map<std::pair<std::string_view, std::string_view>, std::size_t> places;
  for (amqp::RawValue entry; amqp::take_value(entries, entry);) {
    if (entry.tag != 'F') continue;
    const EarlierDeath death = read_death(entry.payload);
    const auto [place, is_new] = places.try_emplace({death.queue, death.reason}, deaths.size());
    if (is_new) {
      deaths.push_back(death);
    } else {
      deaths[place->second].count += death.count;
      deaths[place->second].has_stale_count = true;
    }
  }
  return deaths;
}

void append_new_death(std::string& out, const DyingMessage& dying,
                      std::span<const std::string_view> copy_keys, const amqp::PropertiesScan& scan) {
  std::string keys(1, 'S');
  ByteWriter writer(keys);
  writer.str32(dying.message.routing_key());
  for (const std::string_view key : copy_keys) {
    writer.u8('S');
    writer.str32(key);
  }
  std::array<PairEdit, 7> fields{{{"count", 'l', {}, 1},
                                  {"reason", 'S', death_reason_name(dying.reason)},
                                  {"queue", 'S', dying.queue},
                                  {"time", 'T', {}, dying.now_seconds},
                                  {"exchange", 'S', dying.message.exchange()},
                                  {"routing-keys", 'A', keys},
                                  {"original-expiration", 'S', scan.expiration}}};
  if (!scan.has(amqp::kFlagExpiration)) fields.back().tag = 0;
  append_edited(out, {}, fields);
}

/// The entries of x-death. That of this queue and reason comes first, counted up or new.
std::string record_death(const std::vector<EarlierDeath>& earlier, const DyingMessage& dying,
                         std::span<const std::string_view> copy_keys, const amqp::PropertiesScan& scan) {
  const auto same = std::ranges::find_if(earlier, [&](const EarlierDeath& death) {
    return death.queue == dying.queue && death.reason == death_reason_name(dying.reason);
  });
  std::string out(1, 'F');
  if (same == earlier.end()) {
    append_new_death(out, dying, copy_keys, scan);
  } else {
    std::array<PairEdit, 3> edits{
        {{kSentBackField}, {kRepublishedField}, {"count", 'l', {}, same->count + 1}}};
    append_edited(out, same->pairs, edits);
  }
  // Entries behind a rejection are no part of a cycle anyway, and stay as the client sent them.
  bool needs_mark =
      (dying.message.flags() & kDeadLettered) == 0 && dying.reason != DeathReason::rejected;
  for (auto death = earlier.begin(); death != earlier.end(); ++death) {
    if (death == same) continue;
    needs_mark = needs_mark && death->reason != "rejected";
    boost::container::static_vector<PairEdit, 2> edits;
    if (death->has_stale_count) edits.push_back({"count", 'l', {}, death->count});
    if (needs_mark) edits.push_back({kRepublishedField, 't', {}, 1});
    out.push_back('F');
    append_edited(out, death->pairs, {edits.data(), edits.size()});
  }
  return out;
}

using HeaderEdits = boost::container::static_vector<PairEdit, 9>;

/// x-last-death-* each time, x-first-death-* once.
HeaderEdits header_edits(const DyingMessage& dying, std::string_view deaths, bool is_first) {
  const std::string_view reason = death_reason_name(dying.reason);
  HeaderEdits edits;
  edits.push_back({kDeaths, 'A', deaths});
  if (is_first) {
    edits.push_back({"x-first-death-reason", 'S', reason});
    edits.push_back({"x-first-death-queue", 'S', dying.queue});
    edits.push_back({"x-first-death-exchange", 'S', dying.message.exchange()});
  }
  edits.push_back({"x-last-death-reason", 'S', reason});
  edits.push_back({"x-last-death-queue", 'S', dying.queue});
  edits.push_back({"x-last-death-exchange", 'S', dying.message.exchange()});
  edits.push_back({"BCC"});
  if (dying.routing_key) edits.push_back({"CC"});
  return edits;
}

/// The scanned properties with edited headers, and without an expiration.
std::string dead_properties(const amqp::PropertiesScan& scan, HeaderEdits edits) {
  std::string wire;
  ByteWriter out(wire);
  const auto copy_text = [&](amqp::PropertyFlag flag, std::string_view text) {
    if (scan.has(flag)) out.str8(text);
  };
  out.u16(static_cast<std::uint16_t>((scan.flags | amqp::kFlagHeaders) &
                                     ~(amqp::kFlagExpiration | amqp::kFlagContinuation)));
  copy_text(amqp::kFlagContentType, scan.content_type);
  copy_text(amqp::kFlagContentEncoding, scan.content_encoding);
  append_edited(wire, scan.headers, {edits.data(), edits.size()});
  if (scan.has(amqp::kFlagDeliveryMode)) out.u8(scan.delivery_mode);
  if (scan.has(amqp::kFlagPriority)) out.u8(scan.priority);
  copy_text(amqp::kFlagCorrelationId, scan.correlation_id);
  copy_text(amqp::kFlagReplyTo, scan.reply_to);
  copy_text(amqp::kFlagMessageId, scan.message_id);
  if (scan.has(amqp::kFlagTimestamp)) out.u64(scan.timestamp);
  copy_text(amqp::kFlagType, scan.type);
  copy_text(amqp::kFlagUserId, scan.user_id);
  copy_text(amqp::kFlagAppId, scan.app_id);
  copy_text(amqp::kFlagClusterId, scan.cluster_id);
  return wire;
}

}  // namespace

const char* death_reason_name(DeathReason reason) {
  switch (reason) {
    case DeathReason::rejected: return "rejected";
    case DeathReason::expired: return "expired";
    case DeathReason::maxlen: return "maxlen";
    case DeathReason::delivery_limit: return "delivery_limit";
  }
  return "unknown";
}

Result<DeadLetter> make_dead_letter(const DyingMessage& dying) {
  amqp::PropertiesScan scan;
  if (!amqp::scan_properties(dying.message.props(), scan))
    return make_error(Errc::invalid_argument, "malformed properties");
  std::vector<std::string_view> keys;
  if (auto ok = append_keys(scan.headers, "CC", keys); !ok) return ok.error();

  // An account that a client sent along is continued, as retry loops of 3.x applications expect.
  const bool continued = dying.continues_foreign_deaths || (dying.message.flags() & kDeadLettered) != 0;
  const auto earlier = with_counts(continued ? deaths_in(scan.headers) : std::string_view());
  const std::string deaths = record_death(earlier, dying, keys, scan);  // x-death never tells BCC
  if (auto ok = append_keys(scan.headers, "BCC", keys); !ok) return ok.error();

  DeadLetter next;
  next.exchange = dying.exchange;
  next.routing_key = dying.routing_key.value_or(dying.message.routing_key()).substr(0, kMaxNameBytes);
  if (!dying.routing_key) next.extra_keys.assign(keys.begin(), keys.end());
  next.properties = dead_properties(scan, header_edits(dying, deaths, earlier.empty()));
  next.is_first_death = earlier.empty();
  return next;
}

std::string_view DeadLetter::headers() const {
  ByteReader in(properties);
  const std::uint16_t flags = in.u16();
  if ((flags & amqp::kFlagContentType) != 0) in.str8();
  if ((flags & amqp::kFlagContentEncoding) != 0) in.str8();
  return in.str32();
}

namespace {

bool precedes_latest_publish(std::string_view death) {
  return !pair_named(death, kSentBackField).bytes.empty() ||
         !pair_named(death, kRepublishedField).bytes.empty();
}

QueueNames read_deaths(std::string_view properties, bool until_rejection) {
  QueueNames queues;
  amqp::PropertiesScan scan;
  if (!amqp::scan_properties(properties, scan)) return queues;
  std::string_view entries = deaths_in(scan.headers);
  for (amqp::RawValue death; amqp::take_value(entries, death);) {
    if (death.tag != 'F') continue;
    if (until_rejection && text_named(death.payload, "reason") == "rejected") break;
    if (until_rejection && precedes_latest_publish(death.payload)) continue;
    if (const auto queue = text_named(death.payload, "queue")) queues.emplace(*queue);
  }
  return queues;
}

}  // namespace

QueueNames queues_of_cycle(std::string_view properties) { return read_deaths(properties, true); }

QueueNames queues_of_deaths(std::string_view properties) { return read_deaths(properties, false); }

Result<void> collect_extra_keys(std::string_view headers, std::vector<std::string_view>& out) {
  if (auto ok = append_keys(headers, "CC", out); !ok) return ok;
  return append_keys(headers, "BCC", out);
}

}  // namespace warren::broker
