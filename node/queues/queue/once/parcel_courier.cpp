#include "node/queues/queue/once/parcel_courier.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "cluster/metadata/remainder.h"
#include "node/queues/queue/once/parcel.h"
#include "node/queues/queue/once/transfer_numbers.h"

namespace warren::broker {
namespace {

constexpr WorkUnits kParcelCost = 2'000, kShipmentCost = 4'000, kParcelBytesPerUnit = 4;
constexpr Millis kParcelRetryMs = 100;
/// A declaration reaches every node with a lease within this time.
constexpr Millis kDeclarationSpreadMs = 3'000;
/// A proposed deletion is applied within this time, or the node's metadata is known to be outdated.
constexpr Millis kDeletionSpreadMs = 5'000;
/// A client waits this long for a target that refuses its part without being unavailable.
constexpr Millis kRefusalPatienceMs = 10'000;

}  // namespace

/// A target may answer from within any call, so the answer is only noted here.
class ParcelCourier::Receipt final : public Publisher {
 public:
  Receipt(ParcelCourier& courier, std::uint64_t shipment)
      : courier_(courier), shipment_(shipment) {}

  void on_settled(PublishBatch& /*batch*/) override {
    courier_.answered_.push_back(shipment_);
    courier_.state_.wants_pump = true;
    courier_.state_.host.want_pump(courier_.state_.queue);
  }

 private:
  ParcelCourier& courier_;
  std::uint64_t shipment_;
};

ParcelCourier::ParcelCourier(QueueState& state) : state_(state) {}

ParcelCourier::~ParcelCourier() {
  for (const auto& [number, shipment] : shipments_) shipment.batch->abandon();
}

void ParcelCourier::add(std::vector<Parcel> parcels, LogIndex decided_at) {
  const Position name = parcels.back().position;
  commits_.emplace_hint(commits_.end(), name,
                        Commit{std::move(parcels), decided_at, {{kMainLane, {}}}});
  due_.insert(due_.end(), name);
}

void ParcelCourier::expect_deletion() { deleted_by_ = state_.host.steady_ms() + kDeletionSpreadMs; }

bool ParcelCourier::expects_deletion() const {
  return deleted_by_ != 0 && !state_.settings->is_remainder &&
         (state_.host.steady_ms() < deleted_by_ || !state_.host.cluster().freshness().is_current);
}

Millis ParcelCourier::next_due() const {
  if (deleted_by_ != 0 && !due_.empty())
    return std::max(deleted_by_, state_.now_steady + kParcelRetryMs);
  return paused_.empty() ? kNeverDue : retry_at_;
}

ParcelCourier::Progress ParcelCourier::pump() {
  Progress progress;
  if (expects_deletion()) return progress;
  deleted_by_ = 0;
  for (const std::uint64_t number : std::exchange(answered_, {}))
    take_answer(shipments_.extract(number).mapped(), progress);
  if (!paused_.empty() && (state_.now_steady >= retry_at_ || has_target_returned()))
    resume_paused(progress);
  // Later commits wait behind one that is being read, so that a target gets them in their order.
  while (!due_.empty() && state_.has_time()) {
    const Position name = *due_.begin();
    Commit& commit = commits_.at(name);
    if (commit.decided_at > state_.ledger.durable() || !advance(name, commit, progress)) {
      state_.waits = true;
      break;
    }
    due_.erase(due_.begin());
  }
  return progress;
}

void ParcelCourier::take_answer(const Shipment& shipment, Progress& progress) {
  Commit& commit = commits_.at(shipment.commit);
  if (--commit.lanes.at(shipment.lane).unanswered == 0) due_.insert(shipment.commit);
  const PublishBatch& batch = *shipment.batch;
  if (batch.rejected.empty()) return;
  with_lanes_ += commit.lanes.size() == 1 ? 1 : 0;
  Lane& lane = commit.lanes[shipment.target];
  lane.next = shipment.parcel;
  lane.is_paused = true;
  lane.has_seen_target |= shipment.has_seen_target;
  if (lane.refused_since == 0) lane.refused_since = std::max<Millis>(state_.now_steady, 1);
  if (paused_.empty()) retry_at_ = state_.now_steady + kParcelRetryMs;
  paused_.insert(shipment.commit);
  if (const auto queue = state_.host.find_target(shipment.target);
      queue && !queue->takes_publishes())
    unavailable_.insert(shipment.target);
  if (std::ranges::count(batch.refusals, RefusalReason::outage, &Refusal::reason) != 0)
    progress.delayed.push_back(shipment.commit);
}

/// A new commit would otherwise reach that target before the ones that have waited for it.
bool ParcelCourier::has_target_returned() const {
  return std::ranges::any_of(unavailable_, [this](metadata::QueueUid target) {
    const auto queue = state_.host.find_target(target);
    return queue && queue->takes_publishes();
  });
}

bool ParcelCourier::review_pause(metadata::QueueUid target, Lane& lane) {
  const auto queue = state_.host.find_target(target);
  lane.has_seen_target |= queue != nullptr;
  if (queue && !metadata::is_remainder(queue->def())) {
    if (!queue->takes_publishes()) unavailable_.insert(target);
    return !queue->takes_publishes();
  }
  lane.is_deleted =
      lane.has_seen_target || (state_.host.is_deleted(target) &&
                               (state_.host.knows_later_queue(target) ||
                                state_.now_steady - lane.refused_since >= kDeclarationSpreadMs));
  return !lane.is_deleted;
}

/// The pause grows with the number of waiting commits, so that these reviews stay cheap.
void ParcelCourier::resume_paused(Progress& progress) {
  constexpr Millis kCommitsPerMs = 16;
  constexpr WorkUnits kReviewCost = 150;
  state_.pay(std::ssize(paused_) * kReviewCost);
  unavailable_.clear();
  std::erase_if(paused_, [&](Position name) {
    Commit& commit = commits_.at(name);
    bool is_paused = false, is_overdue = false;
    for (auto& [target, lane] : commit.lanes) {
      if (!lane.is_paused) continue;
      lane.is_paused = review_pause(target, lane);
      if (!lane.is_paused) due_.insert(name);
      is_paused |= lane.is_paused;
      is_overdue |=
          !lane.is_deleted && state_.now_steady - lane.refused_since >= kRefusalPatienceMs;
    }
    if (is_overdue) progress.delayed.push_back(name);
    return !is_paused;
  });
  retry_at_ = state_.now_steady + kParcelRetryMs + std::ssize(paused_) / kCommitsPerMs;
}

bool ParcelCourier::advance(Position name, Commit& commit, Progress& progress) {
  bool has_arrived = true;
  for (auto& [target, lane] : commit.lanes) {
    while (lane.unanswered == 0 && !lane.is_paused && lane.next < commit.parcels.size())
      if (!prepare(name, commit, target, lane)) return false;
    has_arrived &= lane.unanswered == 0 && !lane.is_paused;
  }
  if (!has_arrived) return true;
  with_lanes_ -= commit.lanes.size() > 1 ? 1 : 0;
  progress.arrived.push_back({name, std::move(commit.returned)});
  commits_.erase(name);
  return true;
}

bool ParcelCourier::prepare(Position name, Commit& commit, metadata::QueueUid lane_target,
                            Lane& lane) {
  const Parcel& parcel = commit.parcels[lane.next];
  const Run* const run = state_.ledger.open(cursor_, parcel.position);
  state_.ledger.pager().set_spared(run == nullptr);
  if (run == nullptr) return false;
  const MessageView message(run->block->data() + run->base + cursor_.offset);
  // The time to live of a message must not pass while its commit waits for a target or a leader.
  const bool is_prompt = lane_target == kMainLane && commit.decided_at != 0;
  auto open = open_parcel(message, state_.now_wall, run->block, [&](metadata::QueueUid target) {
    return is_prompt && state_.host.is_served_here(target);
  });
  WARREN_ASSERT(open.has_value());
  state_.pay(kParcelCost + static_cast<WorkUnits>(message.body_size()) / kParcelBytesPerUnit);
  const auto terms = std::make_shared<PublishTerms>();
  terms->transfer = state_.transfer_numbers().describe(parcel.transfer.tenure);
  terms->transfer->numbers = {parcel.transfer.number};
  terms->limits = PublishTerms::Limits::waived;
  for (auto& [target, records] : open->parts) {
    if (lane_target == kMainLane ? commit.lanes.contains(target) : target != lane_target) continue;
    if (lane.is_deleted) {
      if (!open->origins.empty())
        for (const RecordRef& record : records)
          commit.returned.push_back(open->origins[record.number]);
      continue;
    }
    const PublishBatchRef batch(
        new PublishBatch(std::make_shared<Receipt>(*this, ++last_shipment_)));
    batch->block = open->block;
    batch->count = open->count;
    batch->terms = terms;
    batch->traits = open->traits;
    shipments_.emplace_hint(
        shipments_.end(), last_shipment_,
        Shipment{name, lane_target, target, lane.next, batch, std::move(records)});
    ++lane.unanswered;
  }
  ++lane.next;
  return true;
}

void ParcelCourier::flush(bool all) {
  for (bool is_first = true; first_unsent_ <= last_shipment_; is_first = false) {
    if (!all && !is_first && !state_.has_time()) return;
    Shipment& shipment = shipments_.at(first_unsent_++);
    const auto target = state_.host.find_target(shipment.target);
    const PublishBatchRef batch = shipment.batch;
    const std::vector<RecordRef> records = std::move(shipment.records);
    shipment.has_seen_target = target != nullptr;
    state_.pay(kShipmentCost);
    batch->expect();
    target ? target->publish(*batch, records) : batch->reject(records.front().number);
    batch->answered();
  }
}

void ParcelCourier::withdraw() {
  for (const auto& [number, shipment] : shipments_) shipment.batch->withdrawn = true;
}

}  // namespace warren::broker
