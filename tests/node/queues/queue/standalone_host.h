#pragma once
// Bases for the test doubles of a node that has no peers. A test overrides what it is about.

#include <functional>
#include <optional>
#include <string>

#include "node/queues/queue/queue_api.h"

namespace warren::broker {

/// `View` is ClusterView, or an interface that derives from it.
template <class View>
class WithoutPeers : public View {
 public:
  Millis dead_for_ms(std::uint64_t) const override { return 0; }
  bool disc_stalls(std::uint64_t) const override { return false; }
  std::string member_name(std::uint64_t) const override { return {}; }
  std::uint64_t used_elsewhere(std::string_view, std::string_view) const override { return 0; }
  bool lacks_majority() const override { return false; }
  bool may_be_behind() const override { return false; }
  void catch_up(std::function<void(bool)> done) override { done(true); }
  metadata::Freshness freshness() const override { return {}; }
  void await_freshness(std::function<void()> again) override { again(); }
};

/// Hosts a queue without a broker. It holds nothing back, and has no memory budget.
class StandaloneHost : public QueueHost {
 public:
  const ClusterView& cluster() const override { return cluster_; }
  bool is_disconnected(std::uint64_t) const override { return false; }
  bool is_silent(std::uint64_t) const override { return false; }
  bool dead_letter_awaited(QueueEndpoint& queue, const Delivery& message,
                           DeathReason reason) override {
    dead_letter(queue, message, reason);
    return false;
  }
  void flush_dead_letters() override {}
  bool takes_dead_letters(QueueEndpoint&) override { return true; }
  bool holds_queues() const override { return false; }
  bool holds_back(QueueEndpoint&) override { return false; }
  bool awaits_metadata(QueueEndpoint&, const std::string*) override { return false; }
  void dead_letter_kept(QueueEndpoint&, const Delivery&, DeathReason) override {}
  Millis due_ms(const QueueEndpoint&, const MessageView&) const override { return 0; }
  MessageKey key_of(const QueueEndpoint&, const MessageView&) const override { return {}; }
  void figures_changed(metadata::QueueUid) override {}
  bool refuses_client(const metadata::QueueDef&, const PublishBatch&,
                      std::span<const RecordRef>) const override {
    return false;
  }
  std::optional<std::uint64_t> member_of(HolderId holder) const override {
    return holder / kHoldersPerSession;
  }
  Millis default_grace_ms() const override { return 0; }
  MemoryAccount* delayed_messages_account() override { return nullptr; }
  MemoryAccount* message_groups_account() override { return nullptr; }
  void free_in_steps(const std::function<bool()>& step) override {
    while (step()) continue;
  }
  TurnBudget& turn_budget() override { return turn_budget_; }
  QueuePages* pages() override { return nullptr; }

 private:
  WithoutPeers<ClusterView> cluster_;
  TurnBudget turn_budget_;
};

}  // namespace warren::broker
