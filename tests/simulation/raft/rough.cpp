// Rough worlds: several inputs before one turn, clocks that stand still, syncs that fail, discs
// that are lost while other voters lag, a minority that stays down at the end, and leaders that
// fall over an old entry.
#include <algorithm>

#include "cluster/raft/quorum.h"
#include "tests/simulation/raft/cluster.h"

namespace warren::simulation {

/// Figure 8 of the paper needs entries of several terms that lie on one disc each, and nothing else
/// in the way.
void Cluster::plan_old_entries() {
  first_voters_ = 3;
  client_gap_us_ = 150'000;
  raft_.max_append_bytes = 1;
  raft_.inflight.count = 1;
}

/// Cuts off some leaders before their first entry reaches anybody, and others when a majority holds
/// an entry of a former term but none of their own: that entry is not committed, and the next
/// leader may not have it.
void Cluster::plot_old_entries(Machine& m, GroupUid group, const raft::Core& core) {
  Prng& prng = rough_->prng;
  Index& committed = rough_->committed[group];
  if (core.term() > led_[group]) {
    led_[group] = core.term();
    if (prng.chance(1, 2)) return cut_off(m.slot, 0, prng.between(20'000, 200'000));
  }
  const Index held = raft::quorum_value<Index>(core.config(), [&](NodeId node) {
    const raft::Progress* progress = core.progress(node);
    return node == m.id ? core.durable_index() : progress ? progress->match() : 0;
  });
  const bool old = held > committed && core.log().term(held).value_or(core.term()) < core.term();
  committed = std::max(committed, core.commit_index());
  if (old && !network_.cut(m.slot, (m.slot + 1) % static_cast<int>(machines_.size()))) {
    cut_off(m.slot, 0, prng.between(100'000, 400'000));
  }
}

/// True when the machine's inputs wait for a later turn, which takes them together.
bool Cluster::gather(Machine& m) {
  if (m.gathers) return true;
  if (!m.turn_due || rough_->prng.chance(1, 2)) return false;
  m.gathers = true;
  world_.after(rough_->prng.between(1, 3'000), [this, &m, life = m.life] {
    if (life != m.life) return;
    m.gathers = false;
    if (world_.now() < m.paused_until) {
      m.backlog.emplace_back([] {});
    } else {
      take_turns(m);
    }
  });
  return true;
}

/// True when every membership that may be in force has a majority without this machine.
bool Cluster::can_do_without(const Machine& absent) {
  auto works = [&](const raft::Config& config) {
    return config.voters.empty() || raft::has_quorum(config, [&](NodeId node) {
             const Machine* m = by_id(node);
             return m && m != &absent && m->up();
           });
  };
  for (const auto& m : machines_) {
    if (m->damaged || m->rotted) return false;
    for (GroupUid group : groups_) {
      const raft::Core* core = m->up() ? m->replica->core(group) : nullptr;
      if (!core) continue;
      if (!works(core->config()) || !works(*core->config_at(core->commit_index()).second))
        return false;
    }
  }
  return true;
}

/// A lost disc is a voter that never comes back: the others may lag as far as they like, as long as
/// they are a majority. All processes run, so that every membership is known.
void Cluster::lose_disc(Machine& m) {
  const bool all =
      std::all_of(machines_.begin(), machines_.end(), [](const auto& each) { return each->up(); });
  if (!all || m.ram || !can_do_without(m)) return;
  world_.trace("m{} loses its disc", m.slot);
  stop(m, true);
  replace(m);
}

void Cluster::stop_clock(Machine& m, Millis length, bool late) {
  if (m.clock.stands()) return;
  m.clock.stand();
  world_.after(length * 1000, [&m, late] { m.clock.go_on(late); });
}

/// Requires: every process that can run was started just now.
void Cluster::leave_some_down() {
  for (auto& m : machines_) {
    if (!m->up() || rough_->prng.chance(1, 2) || !can_do_without(*m)) continue;
    world_.trace("m{} stays down", m->slot);
    m->away = true;
    stop(*m, rough_->prng.chance(1, 2));
  }
}

}  // namespace warren::simulation
