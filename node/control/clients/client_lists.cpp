#include "node/control/clients/client_lists.h"

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/metadata/walk.h"
#include "node/clients/subscriptions.h"
#include "node/control/clients/client_rows.h"
#include "node/control/clients/client_sort_keys.h"
#include "node/control/listings/row_mergers.h"
#include "node/stats/page_selection.h"

namespace warren::server {

namespace {

using OptionalRow = std::optional<boost::json::object>;

/// Walks the objects of one kind. With a sort key, it builds only the rows of the selected page.
class ClientList {
 public:
  explicit ClientList(const AdminCall& call)
      : call_(call),
        page_(call.args, call.node.settings().node_name,
              AnswerCharge(call.node.listings().account)) {}
  virtual ~ClientList() = default;

  bool step() {
    if (page_.wants_keys() && !has_sort_key()) {
      call_.sink->row({{"unsorted", true}});
      return false;
    }
    if (!is_walking_)
      return is_paged() && page_.send_next([this](const auto& row) { call_.sink->row(row); });
    is_walking_ = visit_some();
    return true;
  }

 protected:
  virtual bool has_sort_key() const = 0;
  /// Returns false after the last object.
  virtual bool visit_some() = 0;

  bool is_paged() const { return page_.is_paged() && has_sort_key(); }
  std::size_t objects_per_step() const { return is_paged() ? 32 : 4; }
  bool covers(const broker::Client& client) const {
    return page_.covers(client.vhost_name(), client.user(), client.name());
  }
  /// The clients to visit. The result is valid during one step.
  const std::map<std::uint64_t, broker::Client*>& clients() {
    if (!page_.connection()) return call_.broker().sessions();
    return named_ = call_.broker().clients().named(*page_.connection());
  }

  const AdminCall call_;
  PageSelection page_;

 private:
  std::map<std::uint64_t, broker::Client*> named_;
  bool is_walking_{true};
};

class ConnectionList final : public ClientList {
 public:
  using ClientList::ClientList;

 private:
  bool has_sort_key() const override { return key_ != nullptr; }

  bool visit_some() override {
    return walk_.some(clients(), objects_per_step(), [this](auto, const broker::Client* client) {
      if (!covers(*client)) return;
      if (is_paged()) return offer(*client);
      if (client->info().state != broker::ClientState::connected)
        call_.sink->row(connection_row(call_, *client));
    });
  }

  void offer(const broker::Client& client) {
    if (client.vhost_name().empty()) return;  // The HTTP API shows only opened connections.
    SortKey key = key_(client);
    if (!page_.offer(key, client.vhost_name(), client.name())) return;
    page_.keep(std::move(key), {client.vhost_name(), client.name()}, [this, id = client.id()] {
      const broker::Client* found = call_.broker().clients().find(id);
      return found == nullptr ? OptionalRow() : connection_row(call_, *found);
    });
  }

  const ConnectionSortKey key_ = connection_sort_key(call_, page_.sort_column());
  metadata::Walk<std::uint64_t> walk_;
};

class ChannelList final : public ClientList {
 public:
  using ClientList::ClientList;

 private:
  bool has_sort_key() const override { return key_ != nullptr; }

  bool visit_some() override {
    const auto& listed = clients();
    auto next = listed.upper_bound(client_);
    const broker::Client* client = call_.broker().clients().find(client_);
    for (std::size_t left = objects_per_step(); left > 0; --left) {
      if (channels_.empty()) {
        if (next == listed.end()) return false;
        client = (next++)->second;
        take_channels(*client);
        if (channels_.empty()) continue;
      }
      if (client != nullptr) visit(*client, channels_.back());
      channels_.pop_back();
    }
    return true;
  }

  void take_channels(const broker::Client& client) {
    client_ = client.id();
    if (covers(client))
      client.each_channel([&](const broker::ChannelInfo& channel) {
        channels_.emplace_back(channel).subscriptions = nullptr;
        if (!queues_of_.empty() && channel.subscriptions != nullptr &&
            client.channel_name(channel.number) == queues_of_)
          consumed_queues_ = channel.subscriptions->consumed_queues();
      });
    std::ranges::reverse(channels_);
  }

  void visit(const broker::Client& client, const broker::ChannelInfo& channel) {
    if (!is_paged()) {
      boost::json::object row = channel_row(call_, client, channel);
      if (consumed_queues_ && client.channel_name(channel.number) == queues_of_)
        row["queue_uids"] = boost::json::value_from(*consumed_queues_);
      call_.sink->row(row);
      return;
    }
    SortKey key = key_(client, channel);
    std::string name = client.channel_name(channel.number);
    if (!page_.offer(key, client.vhost_name(), name)) return;
    page_.keep(std::move(key), {client.vhost_name(), std::move(name)},
               [this, id = client.id(), channel] {
                 const broker::Client* found = call_.broker().clients().find(id);
                 return found == nullptr ? OptionalRow() : channel_row(call_, *found, channel);
               });
  }

  const ChannelSortKey key_ = channel_sort_key(call_, page_.sort_column());
  const std::string queues_of_ = call_.text("queues_of");
  std::optional<std::vector<metadata::QueueUid>> consumed_queues_;  ///< by that channel
  std::uint64_t client_{0};
  std::vector<broker::ChannelInfo> channels_;  ///< of that client, still to visit, in reverse
};

class ConsumerList final : public ClientList {
 public:
  using ClientList::ClientList;

 private:
  bool has_sort_key() const override { return key_ != nullptr; }

  bool visit_some() override {
    for (std::size_t left = objects_per_step(); left > 0 && (queue_ || has_more_);) {
      if (!queue_) take_next_queue();
      left -= std::max<std::size_t>(1, queue_ ? visit_consumers(left) : 0);
    }
    return queue_ || has_more_;
  }

  std::size_t visit_consumers(std::size_t most) {
    auto consumers = next_consumers_(most);
    for (broker::ConsumerInfo& consumer : consumers) visit(std::move(consumer));
    if (consumers.size() < most) queue_.reset();
    return consumers.size();
  }

  /// The queues that this node serves come first. Those without a leader follow, because each node
  /// lists its own consumers of them.
  void take_next_queue() {
    const broker::Queues& queues = call_.broker().queues();
    if (chosen_) {
      has_more_ = !chosen_->empty();
      if (has_more_) take_chosen(chosen_->extract(chosen_->begin()).value());
      return;
    }
    if (has_more_served_) {
      has_more_served_ = walk_.some(queues.served(), 1, [this](auto, const auto& queue) {
        take(queue, &broker::ServedQueue::consumers_after);
      });
      return;
    }
    const auto next = queues.leaderless().upper_bound(last_leaderless_);
    has_more_ = next != queues.leaderless().end();
    if (!has_more_) return;
    last_leaderless_ = *next;
    take_leaderless(*next);
  }

  void take_chosen(metadata::QueueUid uid) {
    const broker::Queues& queues = call_.broker().queues();
    if (const auto queue = queues.served(uid))
      take(queue, &broker::ServedQueue::consumers_after);
    else if (queues.leaderless().contains(uid))
      take_leaderless(uid);
  }

  void take_leaderless(metadata::QueueUid uid) {
    const auto endpoint = call_.broker().queues().endpoint(uid);
    if (const auto proxy = std::dynamic_pointer_cast<broker::QueueProxy>(endpoint))
      take(proxy, &broker::QueueProxy::waiting_consumers_after);
  }

  template <class Queue, class Method>
  void take(const std::shared_ptr<Queue>& queue, Method consumers_after) {
    if (!is_of_all_vhosts_ && queue->def().vhost != vhost_) return;
    queue_ = queue;
    next_consumers_ = [from = queue.get(), consumers_after,
                       cursor = std::uint64_t{0}](std::size_t most) mutable {
      return (from->*consumers_after)(cursor, most);
    };
  }

  void visit(broker::ConsumerInfo consumer) {
    const metadata::QueueDef& def = queue_->def();
    const std::string_view channel = consumer.spec.channel_name;
    if (!page_.covers(def.vhost, consumer.spec.user, channel.substr(0, channel.rfind(" ("))))
      return;
    if (!is_paged()) {
      call_.sink->row(consumer_row(call_, def, consumer));
      return;
    }
    SortKey key = key_(def, consumer);
    if (!page_.offer(key, {}, {})) return;  // A consumer has no name.
    page_.keep(std::move(key), {}, [this, uid = def.uid, consumer = std::move(consumer)] {
      const auto queue = call_.broker().queues().endpoint(uid);
      return queue ? consumer_row(call_, queue->def(), consumer) : OptionalRow();
    });
  }

  const ConsumerSortKey key_ = consumer_sort_key(page_.sort_column());
  const bool is_of_all_vhosts_ = call_.flag("all_vhosts");
  const std::string vhost_ = call_.vhost();
  std::optional<std::set<metadata::QueueUid>> chosen_ = chosen_queues(call_);  ///< still to visit
  metadata::Walk<metadata::QueueUid> walk_;
  metadata::QueueUid last_leaderless_{0};
  bool has_more_served_{true}, has_more_{true};
  std::shared_ptr<broker::QueueEndpoint> queue_;
  std::function<std::vector<broker::ConsumerInfo>(std::size_t most)> next_consumers_;  ///< of it
};

template <class List>
void run_client_list(const AdminCall& call, const char* method) {
  call.in_slices(method,
                 [list = std::make_shared<List>(call)](const AdminCall&) { return list->step(); });
}

}  // namespace

void list_connections(AdminCall& call) {
  run_client_list<ConnectionList>(call, "list_connections");
}

void list_connections_of(AdminCall& call, std::string_view family) {
  call.in_slices("list_connections", [family, walk = metadata::Walk<std::uint64_t>()](
                                         const AdminCall& step) mutable {
    return walk.some(step.broker().sessions(), 1, [&](auto, const broker::Client* client) {
      const broker::ProtocolNames& protocol = client->protocol();
      if ((std::string_view(protocol.listed).starts_with(family) || protocol.label == family) &&
          client->info().state != broker::ClientState::connected)
        step.sink->row(connection_row(step, *client, true));
    });
  });
}

void list_channels(AdminCall& call) { run_client_list<ChannelList>(call, "list_channels"); }

void list_consumers(AdminCall& call) { run_client_list<ConsumerList>(call, "list_consumers"); }

}  // namespace warren::server
