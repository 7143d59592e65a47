#include "node/broker/deletion/deletion_proposer.h"

#include <memory>

#include "cluster/metadata/remainder.h"
#include "node/broker/broker.h"
#include "node/queues/atomic_commit.h"
#include "node/queues/contents/served_contents.h"

namespace warren::broker {

bool serves_remainder(Broker& broker, metadata::QueueUid uid) {
  const auto queue = broker.queues().served(uid);
  return queue && metadata::is_remainder(queue->def());
}

std::function<void()> after_all_calls(std::size_t count, std::function<void()> done) {
  return [left = std::make_shared<std::size_t>(count),
          last = std::make_shared<std::function<void()>>(std::move(done))] {
    if (--*left == 0) (*last)();
  };
}

void DeletionProposer::propose(const Uids& uids, Done done) {
  const QueueDebts& debts = broker_.queue_deleter().debts();
  seal_and_commit(uids, std::bind_front(&QueueDebts::deletions_of, &debts), std::move(done));
}

void DeletionProposer::propose_for_client(metadata::QueueUid uid, Done done) {
  const auto make = [this, uid](Uids uids, const Remains& remains) {
    const QueueDebts& debts = broker_.queue_deleter().debts();
    const metadata::QueueDef* const def = broker_.catalogue().find_queue(uid);
    if (def == nullptr) return debts.deletions_of(std::move(uids), remains);
    return std::vector<metadata::Command>{debts.deletion_of(*def, remains(*def))};
  };
  seal_and_commit({uid}, make, std::move(done));
}

/// A copy that has missed the renaming of a remainder would take commits if it became the leader.
bool DeletionProposer::needs_seal(metadata::QueueUid uid) const {
  const metadata::QueueDef* const def = broker_.catalogue().find_queue(uid);
  return def != nullptr && has_lasting_transfers(broker_) && AtomicCommit::takes_part(*def) &&
         (metadata::is_remainder(*def) || broker_.queue_deleter().debts().may_remain(*def));
}

void DeletionProposer::seal_and_commit(const Uids& uids, const MakeCommands& make, Done done) {
  const auto unsealed = std::make_shared<std::set<metadata::QueueUid>>();
  for (const auto uid : uids)
    if (needs_seal(uid)) unsealed->insert(uid);
  if (unsealed->empty()) return commit(uids, {}, make, std::move(done));
  const auto count_seal = after_all_calls(unsealed->size(), [=, this] {
    broker_.work().add([=, this] {
      commit(uids, *unsealed, make, done);
      return false;
    });
  });
  for (const auto uid : std::set(*unsealed)) {
    const auto on_sealed = [uid, unsealed, count_seal](bool is_sealed) {
      if (is_sealed) unsealed->erase(uid);
      count_seal();
    };
    const auto queue = broker_.queues().queue(uid);
    queue ? ServedContents::seal(*queue, on_sealed) : on_sealed(false);
  }
}

/// Each command is applied by itself, because its failure must not stop the others.
void DeletionProposer::commit(Uids uids, const std::set<metadata::QueueUid>& unsealed,
                              const MakeCommands& make, Done done) {
  const auto outcome = std::make_shared<Result<void>>();
  // Another deletion or another leader may have come meanwhile.
  std::erase_if(uids, [&](metadata::QueueUid uid) {
    const bool is_doubted = serves_remainder(broker_, uid) && unsealed.contains(uid);
    if (hooks_.is_ending(uid) && !is_doubted) return false;
    const auto* def = broker_.catalogue().find_queue(uid);
    if (is_doubted || (def != nullptr && !metadata::is_remainder(*def)))
      *outcome = make_error(Errc::unavailable, "the queue's leader has changed");
    return true;
  });
  if (uids.empty()) return done(*outcome);
  const auto commands = make(std::move(uids), [&](const metadata::QueueDef& def) {
    if (!broker_.queue_deleter().debts().must_remain(def, !unsealed.contains(def.uid)))
      return false;
    hooks_.remains(def.uid);
    return true;
  });
  const auto count_result =
      after_all_calls(commands.size(), [outcome, done = std::move(done)] { done(*outcome); });
  for (const metadata::Command& command : commands)
    broker_.apply(command, [outcome, count_result](const Result<void>& result) {
      if (!result && result.error().code != Errc::not_found) *outcome = result;
      count_result();
    });
}

}  // namespace warren::broker
