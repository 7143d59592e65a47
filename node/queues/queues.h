#pragma once
// All queues as this node sees them: those that it serves, those of other members, and who leads
// those with several copies. Pure. Owner: the broker's thread.

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "cluster/metadata/types.h"
#include "node/queues/dead_letters.h"
#include "node/queues/group/group_queue.h"
#include "node/queues/group/leaderships.h"
#include "node/queues/pipe/pipes.h"
#include "node/queues/queue/queue.h"
#include "node/queues/queue/queue_stores.h"
#include "node/queues/queues_owner.h"
#include "node/queues/timers.h"

namespace warren::broker {

/// Invariants: 1. served() holds the catalogue's queues that live on this node alone, and those
/// that it leads; 2. a queue is in one of three tables: with several copies, of another member, or
/// only served here.
class Queues final : public QueueHost,
                     public pipe::LocalQueues,
                     private GroupQueueHost,
                     private LeadershipHost {
 public:
  struct Links {
    QueuesOwner& owner;
    const Clock& clock;
    Logger& log;
    QueueStores& stores;
    pipe::Pipes& pipes;
    const QueueOptions& options;  ///< read again and again
    std::uint64_t self;           ///< this member; 0 = alone, every queue is here
    std::size_t memory;           ///< bodies of all queues kept in memory
  };
  explicit Queues(const Links& links);

  // ---- look-up
  using Served = std::map<metadata::QueueUid, std::shared_ptr<ServedQueue>>;
  const Served& served() const { return served_; }
  std::shared_ptr<ServedQueue> served(metadata::QueueUid uid) const;
  /// The same, but no streams.
  std::shared_ptr<Queue> queue(metadata::QueueUid uid) const;
  /// The way to a queue, wherever it lives; null when there is none of that uid.
  std::shared_ptr<QueueEndpoint> endpoint(metadata::QueueUid uid) const;
  /// True when the only copy of this queue is kept by this node.
  bool is_home(const metadata::QueueDef& def) const {
    return !def.moves() && (def.home == 0 || def.home == links_.self);
  }
  /// Who serves a queue with several copies, as far as this node knows; 0 = nobody.
  std::uint64_t leader_of(metadata::QueueUid uid) const;
  /// Those that nobody serves.
  const std::set<metadata::QueueUid>& leaderless() const { return leaderless_; }
  /// Those that have been so for less than `ms`; none when there are thousands without a leader.
  std::vector<metadata::QueueUid> awaiting_leader(Millis ms) const;

  // ---- what the catalogue says
  /// The queue is there, perhaps with other copies than before.
  void put(const metadata::KeptDef& kept);
  void drop(const metadata::QueueDef& def);

  // ---- this member's copies
  /// This member leads the queue's group since `term`.
  void won(metadata::QueueUid uid, std::uint64_t term);
  /// It does so no longer.
  void deposed(metadata::QueueUid uid);

  // ---- turns and time, in this order within a turn
  void begin_pumps();
  void go_on();
  bool wants_pump() const { return !pump_.empty(); }
  void pump();
  /// Timers; next_timer() = when to call again, 0 = no timer.
  void on_time(Millis now);
  Millis next_timer() const { return timers_.next(); }
  void tick_leaderships();  ///< often
  void tick();              ///< now and then
  /// Lets every queue page out, while they hold too much together. Now and then: queues do so
  /// themselves when something happens to them.
  void relieve_memory();

  // ---- what is under way
  /// On its way to the disc and to other members, and not answered.
  std::uint64_t waiting_bytes() const;
  /// What one other member, or all queues without a leader, may hold before their publishers wait.
  std::uint64_t share_bytes() const;
  /// Too much waits for this queue: it has no leader, or copies that are to have it are away.
  bool holds_publishers(metadata::QueueUid uid, std::uint64_t limit) const;
  /// Since the last call some of them went.
  bool take_leader_found() { return std::exchange(leader_found_, false); }
  /// Queues that keep what is to leave them go on, if there is room again.
  void release_departures();
  DeadLetters& dead_letters() { return dead_letters_; }

  // ---- figures
  /// For one who keeps the figures of all queues: while `watched`, take_changed() gives those that
  /// have come, have gone, or have changed since ServedQueue::looked_at(), perhaps several times.
  void watch(bool watched);
  std::vector<metadata::QueueUid> take_changed() { return std::exchange(changed_, {}); }
  /// Of queues that were here and are deleted or led elsewhere, by type.
  using Former = std::array<QueueCounters, 3>;
  const Former& former() const { return former_; }
  /// Leads that this node took over.
  std::uint64_t leads_taken() const { return leads_taken_; }

 private:
  // ---- QueueHost
  Millis wall_ms() const override { return links_.clock.wall_ms(); }
  Millis steady_ms() const override { return links_.clock.steady_ms(); }
  void want_pump(QueueEndpoint& queue) override;
  void want_timer(QueueEndpoint& queue, Millis at) override;
  void dead_letter(QueueEndpoint& queue, const Delivery& message, DeathReason reason) override {
    dead_letters_.send(queue, message, reason);
  }
  bool dead_letter_awaited(QueueEndpoint& queue, const Delivery& message,
                           DeathReason reason) override {
    return dead_letters_.send_awaited(queue, message, reason);
  }
  bool takes_dead_letters(QueueEndpoint& queue) override;
  bool holds_back(QueueEndpoint& queue) override;
  void dead_letter_kept(QueueEndpoint& queue, const Delivery& message,
                        DeathReason reason) override {
    dead_letters_.send_kept(queue, message, reason);
  }
  Millis due_ms(const QueueEndpoint& queue, const MessageView& message) const override {
    return links_.owner.due_ms(queue, message);
  }
  MessageKey key_of(const QueueEndpoint& queue, const MessageView& message) const override {
    return links_.owner.key_of(queue, message);
  }
  void want_delete(QueueEndpoint& queue, std::string_view) override {
    links_.owner.unused(queue.def().uid);
  }
  QueuePages* pages() override { return links_.stores.pages(); }
  void figures_changed(metadata::QueueUid uid) override {
    if (watched_) changed_.push_back(uid);
  }

  // ---- pipe::LocalQueues
  std::shared_ptr<ServedQueue> local_queue(metadata::QueueUid uid) override { return served(uid); }
  bool led_elsewhere(metadata::QueueUid uid) const override {
    return groups_.contains(uid) && !served_.contains(uid);
  }
  std::vector<std::pair<metadata::QueueUid, std::uint64_t>> led() const override {
    return leaderships_.led();
  }
  void on_leads(pipe::MemberId member, metadata::QueueUid uid, std::uint64_t term) override;
  void on_serves(pipe::MemberId member, metadata::QueueUid uid, std::uint64_t term) override;
  void on_attach(pipe::MemberId member, metadata::QueueUid uid, std::uint64_t term,
                 Attachment attachment) override;
  void on_who_leads(pipe::MemberId member, metadata::QueueUid uid) override;
  void on_session_lost(pipe::MemberId member) override;
  // ---- GroupQueueHost
  Origin origin() const override { return {links_.self, links_.pipes.incarnation(), 0}; }
  Millis syncs_ms(int count) const override { return links_.stores.syncs_ms(count); }
  void ask_who_leads(metadata::QueueUid uid) override { links_.pipes.ask_who_leads(uid); }
  void go_on_at(std::uint64_t leader, metadata::QueueUid uid, std::uint64_t term,
                std::uint64_t first) override;
  void waiting_for_leader(std::int64_t bytes) override;
  void leader_changed(const metadata::QueueDef& def, std::uint64_t from, std::uint64_t to,
                      std::uint64_t term, Millis pause) override {
    links_.owner.leader_changed(def, from, to, term, pause);
  }
  void want_ticks(metadata::QueueUid uid) override { ticking_.insert(uid); }
  void want_tick_soon(metadata::QueueUid uid) override;
  void leader_known(metadata::QueueUid uid, bool known) override {
    known ? void(leaderless_.erase(uid)) : void(leaderless_.insert(uid));
  }
  void reachable_changed() override { links_.owner.reachable_changed(); }
  // ---- LeadershipHost
  std::vector<pipe::MemberId> heard() const override;
  void tell_leads(metadata::QueueUid uid, std::uint64_t term) override {
    links_.pipes.tell_leads(uid, term);
  }
  void tell_serves(pipe::MemberId member, metadata::QueueUid uid, std::uint64_t term) override;
  std::shared_ptr<ServedQueue> make_queue(metadata::QueueUid uid, std::uint64_t term,
                                          std::vector<Holding>& holdings) override;
  void served(ServedQueue& queue, std::uint64_t term) override;
  void want_leadership_turn() override { links_.owner.want_turn(); }

  void add_group(const metadata::KeptDef& def);
  void drop_group(const metadata::QueueDef& def);
  void keep_or_drop_copy(const metadata::QueueDef& def);
  void make_local(const metadata::KeptDef& def);
  void remember(const ServedQueue& former);
  void tell_lead_news();
  void shrink_idle();

  /// Changes since the last line about them: a node may take over thousands at once.
  struct LeadNews {
    std::size_t served{0}, lost{0};
    std::uint64_t messages{0}, held{0};
    std::string first;  ///< one of them
  };

  const Links links_;
  DeadLetters dead_letters_{*this, links_.owner, links_.clock, links_.log};
  MemoryBudget budget_;  // before the queues, which give back what they have when they go
  Served served_;
  std::map<metadata::QueueUid, std::shared_ptr<pipe::RemoteQueue>> remotes_;
  std::map<metadata::QueueUid, std::shared_ptr<GroupQueue>> groups_;
  std::set<metadata::QueueUid> leaderless_, ticking_;  // of groups_; the latter wait for something
  std::set<metadata::QueueUid> soon_;                  // of ticking_: not later than the next turn
  struct Round {
    metadata::QueueUid ticked{0}, shrunk{0};  // of ticking_, of served_
  };
  Round came_to_;  // with the last tick
  /// Members whose sessions ended, and up to which group it is known.
  std::vector<std::pair<pipe::MemberId, metadata::QueueUid>> lost_sessions_;
  /// Leader and term of queues that this node does not know yet.
  std::map<metadata::QueueUid, std::pair<pipe::MemberId, std::uint64_t>> early_leaders_;
  std::uint64_t leaderless_bytes_{0};  // published, and no leader to send it to
  bool leader_found_{false};
  Leaderships leaderships_{*this, links_.self, links_.options};
  LeadNews lead_news_;
  bool watched_{false};
  std::vector<metadata::QueueUid> changed_;
  Former former_{};
  std::uint64_t leads_taken_{0};
  Timers timers_;
  std::vector<std::shared_ptr<ServedQueue>> pump_, pumping_, pump_next_turn_;
  std::vector<std::shared_ptr<ServedQueue>> deleted_;  // which still hold messages
};

}  // namespace warren::broker
