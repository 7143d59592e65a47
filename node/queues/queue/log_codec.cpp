#include "node/queues/queue/log_codec.h"

#include <map>

#include "base/varint.h"
#include "node/message/added_headers.h"
#include "node/message/return_counts.h"
#include "node/queues/queue/producers.h"

namespace warren::broker::codec {
namespace {

constexpr Position kPositionLimit = std::uint64_t{1} << 48;

void put(std::string& out, std::uint64_t v) { put_varint(out, v); }
std::uint64_t take(ByteReader& in) { return take_varint(in); }

std::string head(Kind kind) {
  return {static_cast<char>(kVersion), static_cast<char>(kind)};
}

/// Added to the kind of a record with messages.
constexpr std::uint8_t kRanked = 0x40;
/// Likewise, if its head ends with the keys of the messages.
constexpr std::uint8_t kKeyed = 0x20;
/// Likewise, if a RecordAnnex follows the keys.
constexpr std::uint8_t kAnnexed = 0x10;

void add_keys(std::string& record_head, std::string_view keys) {
  if (keys.empty()) return;
  record_head[1] = static_cast<char>(record_head[1] | kKeyed);
  put(record_head, keys.size());
  record_head += keys;
}

Error damaged(const char* what) {
  return make_error(Errc::corruption, std::string("queue log: damaged ") + what);
}

ByteReader body_of(std::string_view record) {
  return ByteReader(record.substr(std::min<std::size_t>(2, record.size())));
}

void put_ranges(std::string& out, const std::vector<Range>& ranges, Position from) {
  put(out, ranges.size());
  for (const Range& r : ranges) {
    put(out, r.first - from);
    put(out, r.end - r.first);
    from = r.end;
  }
}

std::vector<Range> take_ranges(ByteReader& in, Position from) {
  std::vector<Range> out;
  const std::uint64_t n = take(in);
  if (n > in.remaining()) in.fail();
  for (std::uint64_t i = 0; i < n && in.ok(); ++i) {
    const std::uint64_t gap = take(in), size = take(in);
    if (gap >= kPositionLimit || size == 0 || size >= kPositionLimit) in.fail();
    out.push_back({from + gap, from + gap + size});
    from = out.back().end;
    if (from >= kPositionLimit) in.fail();
  }
  return out;
}

// One number: the count alone, or below the time in ms, which makes it larger than any count.
constexpr unsigned kCountBits = 20;
constexpr std::uint64_t kCountMax = (1u << kCountBits) - 1;

std::uint64_t pack(const Returns& returns) {
  if (returns.until <= 0) return returns.count;
  return static_cast<std::uint64_t>(returns.until) << kCountBits | std::min<std::uint64_t>(returns.count, kCountMax);
}

Returns unpack(std::uint64_t packed) {
  if (packed <= ~std::uint32_t{0}) return {static_cast<std::uint32_t>(packed), 0};
  return {static_cast<std::uint32_t>(packed & kCountMax), static_cast<Millis>(packed >> kCountBits)};
}

/// In the place of that number, which never has this value: the count, the time and the headers follow in full.
constexpr std::uint64_t kReturnsInFull = ~std::uint64_t{0};
/// Likewise: Returns::before follows, and then the rest in either form.
constexpr std::uint64_t kReturnsAtBack = kReturnsInFull - 1;

/// Likewise: the tenure and the offset of a transfer follow, and then the rest in any of the other forms.
constexpr std::uint64_t kReturnsTransferred = kReturnsInFull - 2;

/// Likewise: Returns::blame follows, and then the rest in any of the other forms.
constexpr std::uint64_t kReturnsBlamed = kReturnsInFull - 3;

/// Likewise: the number of Returns::route follows, its bytes if the number is new, and then the rest in any other form.
constexpr std::uint64_t kReturnsRouted = kReturnsInFull - 4;

/// The routes that a list or a checkpoint row has had so far. Each is stored once.
using RoutesPut = std::map<std::string_view, std::uint64_t>;
using RoutesTaken = std::vector<SharedRoute>;

void put_route(std::string& out, std::string_view route, RoutesPut& routes) {
  const auto [known, is_new] = routes.try_emplace(route, routes.size());
  put(out, kReturnsRouted);
  put(out, known->second);
  if (!is_new) return;
  put(out, route.size());
  out += route;
}

SharedRoute take_route(ByteReader& in, RoutesTaken& routes) {
  const std::uint64_t number = take(in);
  if (number == routes.size()) routes.emplace_back(std::string(in.bytes(take(in))));
  if (number < routes.size() && !routes[number].bytes().empty()) return routes[number];
  in.fail();
  return {};
}

void put_returns(std::string& out, const Returns& returns, RoutesPut& routes) {
  if (returns.route) put_route(out, returns.route.bytes(), routes);
  if (returns.blame != 0) {
    put(out, kReturnsBlamed);
    put(out, returns.blame);
  }
  if (returns.tenure != 0)
    for (const std::uint64_t v : {kReturnsTransferred, returns.tenure, 0 - returns.number_offset}) put(out, v);
  if (returns.before != 0) {
    put(out, kReturnsAtBack);
    put(out, returns.before);
  }
  if (returns.headers.empty() && ReturnCounts::decode(returns.count).failed == 0) return put(out, pack(returns));
  put(out, kReturnsInFull);
  put(out, returns.count);
  put(out, static_cast<std::uint64_t>(std::max<Millis>(returns.until, 0)));
  put(out, returns.headers.size());
  out += returns.headers;
}

Returns take_rest_of_returns(ByteReader& in, std::uint64_t packed) {
  if (packed != kReturnsInFull) return unpack(packed);
  const std::uint64_t count = take(in), until = take(in), bytes = take(in);
  if (count > UINT32_MAX || until >= 2 * static_cast<std::uint64_t>(Returns::kDead) || bytes > kAddedHeadersBytesMax) in.fail();
  if (!in.ok()) return {};
  return {static_cast<std::uint32_t>(count), static_cast<Millis>(until), std::string(in.bytes(bytes))};
}

Returns take_placed_returns(ByteReader& in, std::uint64_t first) {
  if (first != kReturnsAtBack) return take_rest_of_returns(in, first);
  const Position before = take(in);
  if (before >= kPositionLimit) in.fail();
  Returns returns = take_rest_of_returns(in, take(in));
  returns.before = before;
  return returns;
}

Returns take_transferred_returns(ByteReader& in, std::uint64_t first) {
  if (first != kReturnsTransferred) return take_placed_returns(in, first);
  const std::uint64_t tenure = take(in), distance = take(in);
  Returns returns = take_placed_returns(in, take(in));
  returns.tenure = tenure;
  returns.number_offset = 0 - distance;
  return returns;
}

Returns take_blamed_returns(ByteReader& in, std::uint64_t first) {
  if (first != kReturnsBlamed) return take_transferred_returns(in, first);
  const std::uint64_t blame = take(in);
  if (blame == 0 || blame > UINT32_MAX) in.fail();
  Returns returns = take_transferred_returns(in, take(in));
  returns.blame = static_cast<std::uint32_t>(blame);
  return returns;
}

Returns take_returns(ByteReader& in, RoutesTaken& routes) {
  if (const std::uint64_t first = take(in); first != kReturnsRouted) return take_blamed_returns(in, first);
  SharedRoute route = take_route(in, routes);
  Returns returns = take_blamed_returns(in, take(in));
  returns.route = std::move(route);
  return returns;
}

void put_counts(std::string& out, const ReturnedMessages& counts, Position from, RoutesPut& routes) {
  std::uint64_t messages = 0;
  for (const ReturnedRun& run : counts) messages += run.count;
  put(out, messages);
  for (const ReturnedRun& run : counts) {
    put(out, run.first - from);
    put_returns(out, run.returns, routes);
    from = run.end() - 1;
    if (run.count == 1) continue;
    // The others have equal bytes, so what is written is doubled until all are there.
    const std::size_t begin = out.size();
    put(out, 1);
    put_returns(out, run.returns, routes);
    const std::size_t end = begin + (out.size() - begin) * (run.count - 1);
    while (out.size() < end) out.append(out, begin, std::min(out.size() - begin, end - out.size()));
  }
}

void put_counts(std::string& out, const ReturnedMessages& counts, Position from) {
  RoutesPut routes;
  put_counts(out, counts, from, routes);
}

ReturnedMessages take_counts(ByteReader& in, Position from, RoutesTaken& routes) {
  ReturnedMessages out;
  const std::uint64_t n = take(in);
  if (n > in.remaining()) in.fail();
  for (std::uint64_t i = 0; i < n && in.ok(); ++i) {
    const std::uint64_t gap = take(in);
    if (gap >= kPositionLimit) in.fail();
    from += gap;
    if (from >= kPositionLimit) in.fail();
    Returns returns = take_returns(in, routes);
    if (gap == 1 && !out.empty() && out.back().returns == returns)
      ++out.back().count;
    else
      out.push_back({from, std::move(returns)});
  }
  return out;
}

ReturnedMessages take_counts(ByteReader& in, Position from) {
  RoutesTaken routes;
  return take_counts(in, from, routes);
}

enum AnnexFlags : std::uint8_t {
  kHasReceipt = 1, kReceiptIsOfCommit = 2, kHasMarks = 4, kHasFingerprints = 8, kKeepsAllRanges = 16, kKnownAnnexFlags = 31
};

RecordAnnex take_annex(ByteReader& in) {
  RecordAnnex annex;
  const std::uint64_t flags = take(in);
  if (flags > kKnownAnnexFlags) in.fail();
  if ((flags & kHasReceipt) != 0) annex.receipt = take_receipt(in);
  if (annex.receipt) annex.receipt->is_of_commit = (flags & kReceiptIsOfCommit) != 0;
  if (annex.receipt) annex.receipt->keeps_all_ranges = (flags & kKeepsAllRanges) != 0;
  if ((flags & kHasMarks) != 0) annex.marks = take_counts(in, 0);
  if ((flags & kHasFingerprints) != 0) annex.fingerprints = take_fingerprints(in);
  return annex;
}

enum HeadFlags : std::uint8_t { kAnyExpiration = 1, kFurtherMarks = 2 };
enum MarksFlags : std::uint8_t { kHadConsumer = 1, kHasRoster = 2, kWasKept = 4, kIsSealed = 8 };

/// Writes everything except DeliveryMarks::all.
void put_further_marks(std::string& out, const DeliveryMarks& marks) {
  put(out, (marks.had_consumer ? kHadConsumer : 0) | (marks.roster.empty() ? 0 : kHasRoster) | (marks.was_kept ? kWasKept : 0) |
               (marks.is_sealed ? kIsSealed : 0));
  put(out, marks.higher.size());
  for (const auto& [scope, position] : marks.higher) {
    put(out, scope);
    put(out, position);
  }
  if (!marks.roster.empty()) put(out, marks.roster.size());
  for (const auto& [member, roles] : marks.roster) {
    put(out, member);
    put(out, roles);
  }
}

void take_further_marks(ByteReader& in, DeliveryMarks& marks) {
  const std::uint64_t flags = take(in);
  marks.had_consumer = (flags & kHadConsumer) != 0;
  marks.was_kept = (flags & kWasKept) != 0;
  marks.is_sealed = (flags & kIsSealed) != 0;
  for (std::uint64_t left = take(in); left > 0 && in.ok(); --left) {
    const std::uint64_t scope = take(in), position = take(in);
    if (scope > DeliveryMarks::kPositions || position >= kPositionLimit || !marks.raise(static_cast<unsigned>(scope), position))
      in.fail();
  }
  for (std::uint64_t left = (flags & kHasRoster) != 0 ? take(in) : 0; left > 0 && in.ok(); --left) {
    const std::uint64_t member = take(in), roles = take(in);
    if (roles > UINT8_MAX || !marks.roster.emplace(member, static_cast<std::uint8_t>(roles)).second) in.fail();
  }
}

}  // namespace

void put_receipt(std::string& out, const TransferReceipt& receipt) {
  for (const std::uint64_t v : {receipt.source, receipt.tenure, receipt.oldest_tenure, receipt.numbers.size()}) put(out, v);
  for (const NumberRange& range : receipt.numbers) {
    put(out, range.first);
    put(out, range.end - range.first);
  }
  put(out, receipt.forgotten.size());
  for (const std::uint64_t source : receipt.forgotten) put(out, source);
}

TransferReceipt take_receipt(ByteReader& in) {
  TransferReceipt receipt{take(in), take(in), take(in)};
  for (std::uint64_t left = take(in); left > 0 && in.ok(); --left) {
    const std::uint64_t first = take(in), end = first + take(in);
    if (end <= first) in.fail();
    receipt.numbers.push_back({first, end});
  }
  for (std::uint64_t left = take(in); left > 0 && in.ok(); --left) receipt.forgotten.push_back(take(in));
  return receipt;
}

void put_fingerprints(std::string& out, std::span<const Fingerprint> fingerprints) {
  put(out, fingerprints.size());
  Millis before = 0;
  for (const Fingerprint& fingerprint : fingerprints) {
    ByteWriter bytes(out);
    bytes.u64(fingerprint.high);
    bytes.u32(fingerprint.low);
    bytes.u32(fingerprint.id);
    put(out, static_cast<std::uint64_t>(fingerprint.at - std::exchange(before, fingerprint.at)));
  }
}

std::vector<Fingerprint> take_fingerprints(ByteReader& in) {
  std::vector<Fingerprint> fingerprints;
  std::uint64_t at = 0;
  for (std::uint64_t left = take(in); left > 0 && in.ok(); --left)
    fingerprints.push_back({in.u64(), in.u32(), in.u32(), static_cast<Millis>(at += take(in))});
  return fingerprints;
}

Returns Returns::of_parcel(std::uint64_t commit, std::uint32_t body_bytes, bool decides) {
  Returns mark{0, kDead | kParcel | (decides ? kDecides : 0) | body_bytes};
  ByteWriter(mark.headers).u64(commit);
  return mark;
}

std::uint64_t Returns::commit_id() const { return ByteReader(headers).u64(); }

std::string encode_enqueue(Position first, std::uint32_t count, Position watermark, const Origin& origin,
                           std::uint64_t refused, const ReturnedMessages& counts, bool ranked, std::string_view keys) {
  const bool loaded = origin.incarnation == Producers::kLoad;
  std::string out = head(origin.sequence == 0 ? Kind::enqueue : loaded ? Kind::loaded : Kind::sequenced);
  if (ranked) out[1] = static_cast<char>(out[1] | kRanked);
  put(out, first);
  put(out, count);
  put(out, watermark);
  if (origin.sequence != 0)
    for (const std::uint64_t v : {origin.member, origin.incarnation, origin.sequence, refused}) put(out, v);
  if (loaded) put_counts(out, counts, first);
  add_keys(out, keys);
  return out;
}

void add_annex(std::string& record_head, const RecordAnnex& annex) {
  record_head[1] = static_cast<char>(record_head[1] | kAnnexed);
  put(record_head, (annex.receipt ? kHasReceipt : 0) | (annex.receipt && annex.receipt->is_of_commit ? kReceiptIsOfCommit : 0) |
                       (annex.receipt && annex.receipt->keeps_all_ranges ? kKeepsAllRanges : 0) |
                       (annex.marks.empty() ? 0 : kHasMarks) | (annex.fingerprints.empty() ? 0 : kHasFingerprints));
  if (annex.receipt) put_receipt(record_head, *annex.receipt);
  if (!annex.marks.empty()) put_counts(record_head, annex.marks, 0);
  if (!annex.fingerprints.empty()) put_fingerprints(record_head, annex.fingerprints);
}

std::string encode_backlog(const Enqueue& backlog) {
  std::string out = head(Kind::backlog);
  put(out, backlog.first);
  put(out, backlog.count);
  put(out, backlog.watermark);
  put_ranges(out, backlog.live, backlog.first);
  put_counts(out, backlog.counts, backlog.first);
  put(out, backlog.producers.size());
  out += backlog.producers;
  add_keys(out, backlog.keys);
  return out;
}

std::string encode_remove(Gone why, std::uint64_t body_bytes, const std::vector<Range>& ranges, const PurgeReceipt& receipt) {
  std::string out = head(Kind::remove);
  out.push_back(static_cast<char>(why));
  put(out, body_bytes);
  put_ranges(out, ranges, 0);
  if (const Origin& id = receipt.id; id.sequence != 0)
    for (const std::uint64_t number : {id.member, id.incarnation, id.sequence, receipt.removed}) put(out, number);
  return out;
}

std::string encode_returned(const ReturnedMessages& counts) {
  std::string out = head(Kind::returned);
  put_counts(out, counts, 0);
  return out;
}

std::string encode_watermark(Position watermark) {
  std::string out = head(Kind::watermark);
  put(out, watermark);
  return out;
}

std::string encode_forget(std::uint64_t fingerprints) {
  std::string out = head(Kind::forget);
  put(out, fingerprints);
  return out;
}

std::string encode_receipt(const TransferReceipt& receipt, Kind kind) {
  std::string out = head(kind);
  put_receipt(out, receipt);
  return out;
}

std::string encode_marks(const DeliveryMarks& marks) {
  std::string out = head(Kind::marks);
  put(out, marks.all);
  put_further_marks(out, marks);
  return out;
}

Result<Kind> kind_of(std::string_view record) {
  if (record.size() < 2) return damaged("record");
  if (static_cast<std::uint8_t>(record[0]) != kVersion)
    return make_error(Errc::unsupported, "queue log: record of an unknown version");
  const auto kind = static_cast<std::uint8_t>(record[1]);
  if (const auto plain = static_cast<Kind>(kind & ~(kRanked | kKeyed | kAnnexed)); has_messages(plain)) return plain;
  if (const auto plain = static_cast<Kind>(kind); plain >= Kind::marks && plain <= Kind::receipt) return plain;
  if (kind < 1 || kind > static_cast<std::uint8_t>(Kind::sequenced))
    return make_error(Errc::unsupported, "queue log: record of an unknown kind");
  return static_cast<Kind>(kind);
}

Result<Enqueue> decode_enqueue(std::string_view record) {
  ByteReader in = body_of(record);
  Enqueue out;
  out.first = take(in);
  const std::uint64_t count = take(in);
  out.watermark = take(in);
  const auto byte = static_cast<std::uint8_t>(record.size() > 1 ? record[1] : 0);
  const auto kind = static_cast<Kind>(byte & ~(kRanked | kKeyed | kAnnexed));
  out.ranked = (byte & kRanked) != 0;
  const bool loaded = kind == Kind::loaded;
  if (loaded || kind == Kind::sequenced) {
    out.origin.member = take(in);
    out.origin.incarnation = take(in);
    out.origin.sequence = take(in);
    out.refused = take(in);
    if (loaded) out.counts = take_counts(in, out.first);
    if (out.origin.sequence == 0) in.fail();
  } else if (kind == Kind::backlog) {
    out.live = take_ranges(in, out.first);
    out.counts = take_counts(in, out.first);
    out.producers = in.bytes(take(in));
    if (out.live.empty() || out.live.back().end > out.first + count) in.fail();
  }
  if ((byte & kKeyed) != 0) out.keys = in.bytes(take(in));
  if ((byte & kAnnexed) != 0) out.annex = std::make_shared<RecordAnnex>(take_annex(in));
  if (!out.counts.empty() && out.counts.back().end() > out.first + count) in.fail();
  if (!in.ok() || count == 0 || count > Run::kMaxCount || out.first == 0 ||
      out.first + count >= kPositionLimit || out.watermark >= kPositionLimit)
    return damaged("enqueue record");
  out.count = static_cast<std::uint32_t>(count);
  out.head_bytes = record.size() - in.remaining();
  return out;
}

Result<Remove> decode_remove(std::string_view record) {
  ByteReader in = body_of(record);
  Remove out;
  out.why = static_cast<Gone>(in.u8());
  out.body_bytes = take(in);
  out.ranges = take_ranges(in, 0);
  if (out.why == Gone::purged && !in.at_end()) out.receipt = {{take(in), take(in), take(in)}, take(in)};
  if (!in.ok() || !in.at_end()) return damaged("remove record");
  return out;
}

Result<Returned> decode_returned(std::string_view record) {
  ByteReader in = body_of(record);
  Returned out{take_counts(in, 0)};
  if (!in.ok() || !in.at_end()) return damaged("return record");
  return out;
}

Result<Position> decode_watermark(std::string_view record) {
  ByteReader in = body_of(record);
  const Position out = take(in);
  if (!in.ok() || !in.at_end() || out >= kPositionLimit) return damaged("watermark record");
  return out;
}

Result<std::uint64_t> decode_forget(std::string_view record) {
  ByteReader in = body_of(record);
  const std::uint64_t out = take(in);
  if (!in.ok() || !in.at_end()) return damaged("record of forgotten fingerprints");
  return out;
}

Result<TransferReceipt> decode_receipt(std::string_view record) {
  ByteReader in = body_of(record);
  TransferReceipt out = take_receipt(in);
  out.keeps_all_ranges = true;
  if (!in.ok() || !in.at_end()) return damaged("receipt record");
  return out;
}

Result<DeliveryMarks> decode_marks(std::string_view record) {
  ByteReader in = body_of(record);
  DeliveryMarks out{take(in)};
  take_further_marks(in, out);
  if (!in.ok() || !in.at_end() || out.all >= kPositionLimit) return damaged("record of delivery marks");
  return out;
}

std::string chunk_key(std::uint64_t chunk) {
  std::string key = "c";
  ByteWriter(key).u64(chunk);
  return key;
}

std::string encode_head_row(const HeadRow& row) {
  std::string out(1, static_cast<char>(kVersion));
  put(out, row.covers);
  put(out, row.next);
  put(out, row.marks.all);
  put(out, row.live);
  put(out, row.live_bytes);
  put(out, (row.any_expiration ? kAnyExpiration : 0) | (row.marks.is_plain() ? 0 : kFurtherMarks));
  if (!row.marks.is_plain()) put_further_marks(out, row.marks);
  return out;
}

Result<HeadRow> decode_head_row(std::string_view value) {
  ByteReader in(value);
  if (in.u8() != kVersion)
    return make_error(Errc::unsupported, "queue checkpoint: head row of an unknown version");
  HeadRow row;
  row.covers = take(in);
  row.next = take(in);
  row.marks.all = take(in);
  row.live = take(in);
  row.live_bytes = take(in);
  const std::uint64_t flags = take(in);
  row.any_expiration = (flags & kAnyExpiration) != 0;
  if ((flags & kFurtherMarks) != 0) take_further_marks(in, row.marks);
  if (!in.ok() || row.next >= kPositionLimit) return damaged("checkpoint head");
  return row;
}

namespace {
/// kBackwards: the gap is subtracted. Only a record of Kind::backlog leads to that.
enum EntryFlags : std::uint8_t { kPartial = 1, kLevels = 2, kTransients = 4, kCounts = 8, kBackwards = 16, kKeys = 32 };
}

std::string encode_chunk_row(const std::vector<EntryRow>& entries) {
  std::string out(1, static_cast<char>(kVersion));
  put(out, entries.size());
  LogIndex index = 0;
  Position end = 0;
  RoutesPut routes;
  for (const EntryRow& e : entries) {
    put(out, e.index - index);
    const bool backwards = e.first < end;
    put(out, backwards ? end - e.first : e.first - end);
    put(out, e.count);
    put(out, e.bytes);
    index = e.index;
    end = e.first + e.count;
    const int flags = (e.live.empty() ? 0 : kPartial) | (e.levels.empty() ? 0 : kLevels) |
                      (e.transients.empty() ? 0 : kTransients) | (e.counts.empty() ? 0 : kCounts) |
                      (backwards ? kBackwards : 0) | (e.keys.empty() ? 0 : kKeys);
    out.push_back(static_cast<char>(flags));
    if (flags & kPartial) put_ranges(out, e.live, e.first);
    if (flags & kLevels) {
      put(out, e.levels.size());
      out.append(reinterpret_cast<const char*>(e.levels.data()), e.levels.size());
    }
    if (flags & kTransients) {
      put(out, e.transients.size());
      for (const auto& t : e.transients) {
        put(out, t.ordinal);
        put(out, t.body_bytes);
      }
    }
    if (flags & kCounts) put_counts(out, e.counts, e.first, routes);
    if (flags & kKeys) {
      put(out, e.keys.size());
      out += e.keys;
    }
  }
  return out;
}

namespace {

bool take_entry(ByteReader& in, LogIndex& index, Position& end, RoutesTaken& routes, EntryRow& e) {
  const std::uint64_t index_gap = take(in), gap = take(in), count = take(in), bytes = take(in);
  const std::uint8_t flags = in.u8();
  if (!in.ok() || index_gap == 0 || index_gap >= kPositionLimit || gap >= kPositionLimit ||
      count == 0 || count > Run::kMaxCount || bytes > kMaxRecordBytes || ((flags & kBackwards) && gap > end))
    return false;
  e.index = index += index_gap;
  e.first = (flags & kBackwards) ? end - gap : end + gap;
  e.count = static_cast<std::uint32_t>(count);
  e.bytes = static_cast<std::uint32_t>(bytes);
  end = e.first + e.count;
  if (end >= kPositionLimit || e.index >= kPositionLimit || e.first == 0) return false;
  if (flags & kPartial) {
    e.live = take_ranges(in, e.first);
    if (e.live.empty() || e.live.back().end > end) return false;
  }
  if (flags & kLevels) {
    const std::uint64_t n = take(in);
    if (n != 1 && n != e.count) return false;
    const auto levels = in.bytes(n);
    e.levels.assign(levels.begin(), levels.end());
  }
  if (flags & kTransients) {
    const std::uint64_t n = take(in);
    if (n > e.count) return false;
    for (std::uint64_t i = 0; i < n; ++i) {
      const std::uint64_t ordinal = take(in), body = take(in);
      if (ordinal >= e.count || body > ~std::uint32_t{0}) return false;
      e.transients.push_back(
          {static_cast<std::uint32_t>(ordinal), static_cast<std::uint32_t>(body)});
    }
  }
  if (flags & kCounts) {
    e.counts = take_counts(in, e.first, routes);
    if (!e.counts.empty() && e.counts.back().end() > end) return false;
  }
  if (flags & kKeys) e.keys = in.bytes(take(in));
  return in.ok();
}

}  // namespace

Result<std::vector<EntryRow>> decode_chunk_row(std::string_view value) {
  ByteReader in(value);
  if (in.u8() != kVersion)
    return make_error(Errc::unsupported, "queue checkpoint: chunk row of an unknown version");
  const std::uint64_t n = take(in);
  if (!in.ok() || n > (1u << kChunkBits)) return damaged("checkpoint chunk");
  std::vector<EntryRow> out;
  LogIndex index = 0;
  Position end = 0;
  RoutesTaken routes;
  for (std::uint64_t i = 0; i < n; ++i) {
    EntryRow e;
    if (!take_entry(in, index, end, routes, e)) return damaged("checkpoint chunk");
    out.push_back(std::move(e));
  }
  if (!in.at_end()) return damaged("checkpoint chunk");
  return out;
}

}  // namespace warren::broker::codec
