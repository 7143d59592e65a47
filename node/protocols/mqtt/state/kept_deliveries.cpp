#include "node/protocols/mqtt/state/kept_deliveries.h"

#include <algorithm>

#include "base/bytes.h"
#include "node/broker/broker.h"
#include "node/protocols/mqtt/state/budgets.h"
#include "node/protocols/mqtt/state/sessions.h"

namespace warren::broker::mqtt_state {

namespace {

constexpr std::uint8_t kKeptVersion = 1;
constexpr std::size_t kLatestReleases = 256;
constexpr std::uint64_t kFenceLifetimeMs = 60'000;

std::string kept_prefix(std::string_view client_id) { return packets_prefix(client_id) + 'k'; }

std::string kept_key(std::string_view client_id, std::uint16_t packet_id) {
  std::string key = kept_prefix(client_id);
  ByteWriter(key).u16(packet_id);
  return key;
}

std::string latest_releases_key(std::string_view client_id) {
  return packets_prefix(client_id) + 'l';
}

std::string kept_walk_prefix(std::string_view client_id) { return packets_prefix(client_id) + 'w'; }

std::string kept_walk_key(std::string_view client_id, std::uint64_t sequence) {
  std::string key = kept_walk_prefix(client_id);
  ByteWriter(key).u64(sequence);
  return key;
}

/// No session has the empty client id.
std::string shared_claim_key(SharedMessage message) {
  std::string key = packets_prefix("");
  ByteWriter(key).u64(message.queue);
  ByteWriter(key).u64(message.position);
  return key;
}

std::string shared_fence_key(SharedMessage message) { return shared_claim_key(message) + 'f'; }

/// Calls `read` with a reader behind the version of each entry whose key has the prefix.
template <class Read>
void read_kept_entries(const metadata::ClientState* state, const std::string& prefix, Read read) {
  if (state == nullptr) return;
  for (auto at = state->lower_bound(prefix); at != state->end() && at->first.starts_with(prefix);
       ++at)
    if (ByteReader in(at->second.value); in.u8() == kKeptVersion) read(in);
}

}  // namespace

std::vector<KeptDelivery> KeptDeliveries::deliveries() const {
  std::vector<KeptDelivery> all;
  read_kept_entries(state_of(broker_.catalogue(), vhost_), kept_prefix(client_id_),
                    [&all](ByteReader& in) {
                      KeptDelivery delivery{in.u64(), in.u16(), in.u8(), in.u8() != 0, in.u32()};
                      const std::string_view record = in.str32();
                      if (!in.ok() || !MessageView::valid(record)) return;
                      delivery.record = Block::copy_of(record);
                      all.push_back(std::move(delivery));
                    });
  std::ranges::sort(all, {}, &KeptDelivery::sequence);
  return all;
}

std::vector<KeptWalk> KeptDeliveries::walks() const {
  std::vector<KeptWalk> all;
  read_kept_entries(
      state_of(broker_.catalogue(), vhost_), kept_walk_prefix(client_id_), [&all](ByteReader& in) {
        KeptWalk walk{
            in.u64(), std::string(in.str32()), std::string(in.str32()), in.u8(), in.u8() != 0,
            in.u32()};
        if (in.ok()) all.push_back(std::move(walk));
      });
  std::ranges::sort(all, {}, &KeptWalk::sequence);
  return all;
}

void KeptDeliveries::keep(Change& change, const KeptDelivery& delivery) const {
  std::string value;
  ByteWriter out(value);
  out.u8(kKeptVersion);
  out.u64(delivery.sequence);
  out.u16(delivery.packet_id);
  out.u8(delivery.qos);
  out.u8(delivery.retain ? 1 : 0);
  out.u32(delivery.subscription_id);
  out.str32(MessageView(delivery.record->data()).record());
  // The erasure that followed the last PUBCOMP with this id may have failed.
  change.erase.push_back(released_key(client_id_, delivery.packet_id));
  change.put.push_back({.key = kept_key(client_id_, delivery.packet_id),
                        .revision = new_revision(broker_),
                        .value = std::move(value)});
}

void KeptDeliveries::forget(Change& change, std::uint16_t packet_id) const {
  change.erase.push_back(kept_key(client_id_, packet_id));
}

void KeptDeliveries::release(Change& change, std::uint16_t packet_id) const {
  forget(change, packet_id);
  change.put.push_back({.key = released_key(client_id_, packet_id),
                        .revision = new_revision(broker_),
                        .value = encode(Released{packet_id})});
}

void KeptDeliveries::keep(Change& change, const KeptWalk& walk) const {
  std::string value;
  ByteWriter out(value);
  out.u8(kKeptVersion);
  out.u64(walk.sequence);
  out.str32(walk.filter);
  out.str32(walk.cursor);
  out.u8(walk.qos);
  out.u8(walk.no_local ? 1 : 0);
  out.u32(walk.subscription_id);
  change.put.push_back({.key = kept_walk_key(client_id_, walk.sequence),
                        .revision = new_revision(broker_),
                        .value = std::move(value)});
}

void KeptDeliveries::forget(Change& change, const KeptWalk& walk) const {
  change.erase.push_back(kept_walk_key(client_id_, walk.sequence));
}

// ---- the latest releases ------------------------------------------------------------------------

/// The value has runs of consecutive positions, so it is usually a few bytes long.
void KeptDeliveries::keep_latest(Change& change, std::span<const Released> releases) const {
  std::string value;
  ByteWriter out(value);
  out.u8(kKeptVersion);
  for (auto rest = releases.last(std::min(releases.size(), kLatestReleases)); !rest.empty();) {
    std::size_t count = 1;
    while (count < rest.size() && rest[count].queue == rest[0].queue &&
           rest[count].position == rest[0].position + count)
      ++count;
    out.u16(static_cast<std::uint16_t>(count));
    out.u64(rest[0].queue);
    out.u64(rest[0].position);
    rest = rest.subspan(count);
  }
  out.u16(0);
  change.put.push_back({.key = latest_releases_key(client_id_),
                        .revision = new_revision(broker_),
                        .value = std::move(value)});
}

std::vector<Released> KeptDeliveries::latest_releases() const {
  std::vector<Released> all;
  read_kept_entries(state_of(broker_.catalogue(), vhost_), latest_releases_key(client_id_),
                    [&all](ByteReader& in) {
                      for (std::uint16_t count = in.u16(); count != 0 && in.ok(); count = in.u16())
                        for (Released next{0, in.u64(), in.u64()};
                             count-- != 0 && in.ok() && all.size() < kLatestReleases;
                             ++next.position)
                          all.push_back(next);
                    });
  return all;
}

// ---- claims -------------------------------------------------------------------------------------

void KeptDeliveries::expect_unclaimed(Change& change, SharedMessage message) const {
  change.expect.emplace_back(shared_claim_key(message), 0);
  change.expect.emplace_back(shared_fence_key(message), fence_revision(message));
}

void KeptDeliveries::fence(Change& change, SharedMessage message) const {
  change.vhost = vhost_;
  change.put.push_back(
      {.key = shared_fence_key(message),
       .revision = new_revision(broker_),
       .due_ms = static_cast<std::uint64_t>(broker_.wall_ms()) + kFenceLifetimeMs});
  if (!check_budget(broker_, change)) change.put.pop_back();
}

std::uint64_t KeptDeliveries::fence_revision(SharedMessage message) const {
  const Entry* fence = find_entry(broker_, vhost_, shared_fence_key(message));
  return fence == nullptr ? 0 : fence->revision;
}

void KeptDeliveries::claim(Change& change, SharedMessage message, std::uint32_t lifetime_s) const {
  change.put.push_back({.key = shared_claim_key(message),
                        .revision = new_revision(broker_),
                        .due_ms = static_cast<std::uint64_t>(broker_.wall_ms()) +
                                  std::uint64_t{1'000} * lifetime_s});
}

bool KeptDeliveries::is_claimed(SharedMessage message) const {
  return find_entry(broker_, vhost_, shared_claim_key(message)) != nullptr;
}

/// The claim stays until the acknowledgement is durable. If that is in doubt, it expires later.
void KeptDeliveries::end_claim(SharedMessage message, Claimant claimant) const {
  Change change{.vhost = vhost_, .erase = {shared_claim_key(message)}};
  // This holder's fence has failed together with its own claim.
  if (claimant == Claimant::former_holder) fence(change, message);
  const auto erase = [&broker = broker_, life = sessions_of(broker_).life(),
                      change = std::move(change)] {
    if (!life.expired()) broker.apply(change, [](const Result<void>&) {});
  };
  const auto queue = broker_.queues().endpoint(message.queue);
  if (!queue) return erase();
  queue->ask_settled([erase](const Asked<bool>& settled) {
    if (cannot_return(settled)) erase();
  });
}

}  // namespace warren::broker::mqtt_state
