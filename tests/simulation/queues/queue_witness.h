#pragma once
// Two data hosts, or two zones of two, and a witness. The shipped queue groups record in the
// catalogue which host is out of sync; this class loses hosts and links, and checks the record
// against the copies themselves.

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/simulation/queues/queues.h"

namespace warren::simulation {

/// The even slots are one zone, and the odd slots the other. The witness comes behind them.
class Queues::Witness {
 public:
  Witness(Queues& all, std::uint64_t seed) : all_(all), prng_(mix(seed, 0x317E55)) {}

  /// Leaves a new queue with its first two copies, which are in different zones.
  static void place(metadata::QueueDef& def);
  /// Carries out `host_lost` and `disc_lost`, and answers false for other faults. After any fault
  /// but `host_lost`, no time limit is checked any more.
  bool inject(const Fault& fault);
  void on_catalogue_changed(const metadata::Catalogue& before);
  /// The host's disc goes back in time. The record cannot know that, so it is no longer checked for
  /// the host's queues.
  void restored(const Host& victim);
  /// Throws if the host decides alone for a queue whose other copy is recorded as in sync.
  void check_votes(const Host& decider);
  /// The orderly stop that is ending began in a sound cluster, and no fault has come since.
  bool expects_hand_over() const { return !rough_ && sound_at_ == all_.disturbances_; }
  /// Names a host that is still out of sync; "" when all are in sync.
  std::string pending() const;

 private:
  enum class Loss { kill, freeze, isolation, link, one_way_link, stop, witness, count };
  using Hosts = std::vector<Host*>;

  Host& host(std::uint64_t slot) const { return *all_.hosts_[slot]; }
  bool is_out(const Host& marked, const Host& by) const;
  /// The host of the queue's other copy. Null unless the queue has had two copies from its
  /// beginning, and one of them is on `one`.
  Host* partner(const Host& one, QueueUid uid) const;
  bool is_sound() const;
  void lose(Loss loss, const Hosts& victims, Micros away);
  void cut(Loss loss, const Hosts& victims, Micros away);
  /// The operator removes the witness from the cluster, and a new one joins `away` later.
  void replace_witness(Micros away);
  /// The host loses its disc and joins as a new member, if its partners have gone on without it.
  void replace_data_host(Host& victim);
  /// With `either`, a victim may be the one that goes on.
  void check_failover(const Hosts& victims, bool either);
  void expect_no_change(Micros during);
  void on_marked(const Host& marked, Host& by);
  void check_in_sync(const Host& returned, const Host& by) const;
  void note_hand_overs(const Host& giver);
  /// A leader hands its vote over without a mark if it has not heard of a new witness, or if its
  /// log has that membership from an earlier leader. That is safe only once its disc has the
  /// membership, so that it never counts two voters again.
  bool has_handed_over(const Host& giver, QueueUid uid, const Host& heir) const;

  Queues& all_;
  Prng prng_;
  std::set<QueueUid> moved_;  ///< they have gained or lost a copy
  /// Hosts and the partners that they recorded as out of sync while they still heard the partner or
  /// the witness. If such a host's zone is cut off afterwards, their queues wait for it.
  std::set<std::pair<const Host*, const Host*>> went_first_;
  /// Hosts and the queues whose votes they gave up in one of these two ways.
  std::set<std::pair<const Host*, QueueUid>> unmarked_hand_overs_;
  bool is_replacing_{false};   ///< the witness is being removed, or waits to join again
  bool rough_{false};          ///< other faults than those of lose() have come
  Micros whole_at_{0};         ///< when the last loss ends
  std::uint64_t sound_at_{0};  ///< the number of the last disturbance of a sound cluster
};

}  // namespace warren::simulation
