#pragma once
// Two clusters in one thread on a virtual clock. Each has a real catalogue and the real link, and
// queues that are only maps of positions. Every call and frame takes a random time, and calls fail
// at random, some of them after they have taken effect.

#include <gtest/gtest.h>

#include <algorithm>
#include <cstring>
#include <functional>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/message/contents_slice.h"
#include "node/message/message.h"
#include "node/standby/link/fitness.h"
#include "node/standby/link/follow_request.h"
#include "node/standby/link/responder.h"
#include "node/standby/link/site_driver.h"

namespace warren::standby {

class Timeline {
 public:
  explicit Timeline(unsigned seed) : random_(seed) {}
  Millis now() const { return now_; }
  std::uint64_t below(std::uint64_t bound) { return random_() % bound; }
  void at(Millis time, std::function<void()> work) { due_.emplace(time, std::move(work)); }
  void soon(std::function<void()> work) {
    at(now_ + 1 + static_cast<Millis>(below(20)), std::move(work));
  }
  void pass(Millis ms) {
    const Millis end = now_ + ms;
    while (!due_.empty() && due_.begin()->first <= end) {
      const auto next = due_.extract(due_.begin());
      now_ = next.key();
      next.mapped()();
    }
    now_ = end;
  }

 private:
  std::mt19937_64 random_;
  Millis now_{1000};
  std::multimap<Millis, std::function<void()>> due_;
};

struct ModelQueue {
  std::map<std::uint64_t, std::string> messages;
  std::uint64_t end{1}, version{1};

  void publish(std::string body) {
    messages.emplace(end++, std::move(body));
    ++version;
  }
  std::string take(std::size_t index) {
    ++version;
    return messages.extract(std::next(messages.begin(), static_cast<std::ptrdiff_t>(index)))
        .mapped();
  }
};

class ModelSite final : public SiteEnv {
 public:
  ModelSite(Timeline& time, const std::string& name) : time_(time), name_(name) {
    hosts.push_back(name);
    must(metadata::PutCluster{
        {std::string(16, name.front()), name, {"compat_level", "compat_level_4_3"}}});
    metadata::PutVhost vhost;
    vhost.def.name = "/";
    must(vhost);
    fail_over();
  }

  ModelSite* other{nullptr};
  bool reachable{true};
  /// A connection to any other host gets neither an answer nor an error.
  std::vector<std::string> hosts;
  bool exchanges_members{true};  ///< false imitates the answers of version 0.5.0
  unsigned fault_percent{0};
  Millis one_way_ms{50};
  /// The connection ends when the cluster is asked for this, so that the answer is lost.
  std::string cut_after;
  std::map<metadata::QueueUid, ModelQueue> queues;
  std::vector<std::string> plugins;
  std::unique_ptr<SiteDriver> driver;
  std::unique_ptr<FollowRequest> request;

  const metadata::SiteDef& site() const { return catalogue_.cluster().site; }
  bool apply(const metadata::Command& command) {
    ++version_;
    return catalogue_.apply(command).has_value();
  }
  void must(const metadata::Command& command) { EXPECT_TRUE(apply(command)); }
  ModelQueue& queue(const std::string& name) {
    return queues[catalogue_.find_queue("/", name)->uid];
  }
  /// Another node leads. The proposals and loads of the former leader still take effect.
  void fail_over() {
    life_ = std::make_shared<char>();
    request.reset();
    driver = std::make_unique<SiteDriver>(*this);
    cut();
  }
  void cut() {
    for (const auto& wire : std::exchange(wires_, {})) wire->end();
  }
  void tick() {
    if (request && !request->tick()) request.reset();
    driver->tick(true);
  }

  Millis steady_ms() const override { return time_.now(); }
  Millis wall_ms() const override { return time_.now(); }
  const metadata::Catalogue& catalogue() const override { return catalogue_; }
  std::uint64_t catalogue_version() const override { return version_; }
  bool in_majority() const override { return true; }
  std::vector<std::string> own_addresses() const override {
    return normal_addresses(hosts).value();
  }
  Logger& log() override { return log_; }

  void in_slices(std::function<bool()> step) override {
    time_.at(time_.now() + 1, [this, step] {
      if (step()) in_slices(step);
    });
  }
  void await_quiet(std::uint64_t, Reply reply) override {
    time_.soon([reply] { reply(Body{}); });
  }
  void profile(Reply reply) override {
    json::array nodes;
    nodes.emplace_back(json::object{{"name", name_}, {"plugins", to_json_array(plugins)}});
    time_.soon([reply, nodes] { reply(Body{cluster_profile(nodes)}); });
  }
  void propose(std::vector<metadata::Command> commands,
               std::function<void(std::vector<Result<void>>)> done) override {
    time_.soon([this, commands, done, life = std::weak_ptr(life_)] {
      std::vector<Result<void>> results;
      for (const auto& command : commands) {
        ++version_;
        if (!results.empty() && !results.back()) {
          results.push_back(results.back());
          continue;
        }
        const auto applied = catalogue_.apply(command);
        results.push_back(applied ? Result<void>() : applied.error());
      }
      if (fails()) results.assign(commands.size(), make_error(Errc::timeout, "a fault"));
      if (!life.expired()) done(std::move(results));
    });
  }
  void call(const std::string& method, Body body, Reply reply) override {
    time_.soon([this, method, body, reply, life = std::weak_ptr(life_)] {
      Result<Body> answer = method == "list_contents"   ? list()
                            : method == "read_contents" ? read(body)
                                                        : load(body);
      if (fails()) answer = make_error(Errc::timeout, "a fault");
      time_.soon([life, reply, answer] {
        if (!life.expired()) reply(answer);
      });
    });
  }
  std::unique_ptr<Channel> dial(const Address& address, const std::string& key,
                                Channel::Events events) override {
    const auto wire = std::make_shared<Wire>(*other, std::move(events));
    wires_.push_back(wire);
    other->wires_.push_back(wire);
    wire->ended = std::ranges::count(other->hosts, address.host) == 0;
    if (!other->reachable) wire->end();
    if (key != other->site().key) wire->end(Errc::unauthenticated);
    return std::make_unique<WireEnd>(wire);
  }

 private:
  static constexpr std::size_t kMessagesPerRead = 16, kRangesPerWindow = 4;

  /// A connection, with the responder at its far end.
  struct Wire : std::enable_shared_from_this<Wire> {
    Wire(ModelSite& to, Channel::Events dialler)
        : far(to),
          events(std::move(dialler)),
          responder(to, [](const auto&, const auto&) {}),
          conversation(
              [this](const std::string& head, const std::string& bytes) {
                later([this, frame = head + bytes] {
                  if (!ended) events.frame(frame);
                });
              },
              [this](const std::string& method, const Body& body, Reply reply) {
                serve(method, body, std::move(reply));
                if (method == far.cut_after) later([this] { end(); });
              }) {}

    void serve(const std::string& method, const Body& body, Reply reply) {
      if (far.exchanges_members) return responder.serve(method, body, std::move(reply));
      if (method == "members") return reply(make_error(Errc::conflict, "not a primary"));
      responder.serve(method, body, [reply = std::move(reply)](Result<Body> answer) {
        if (answer) answer->fields.erase("addresses");
        reply(std::move(answer));
      });
    }
    void later(const std::function<void()>& work) {
      far.time_.at(far.time_.now() + far.one_way_ms, [self = shared_from_this(), work] { work(); });
    }
    void end(Errc code = Errc::unavailable) {
      if (std::exchange(ended, true)) return;
      later([this, code] {
        responder.thaw();
        if (!abandoned) events.closed(make_error(code, "cut"));
      });
    }

    ModelSite& far;
    Channel::Events events;
    Responder responder;
    Conversation conversation;
    bool ended{false}, abandoned{false};
  };
  struct WireEnd final : Channel {
    explicit WireEnd(std::shared_ptr<Wire> to) : wire(std::move(to)) {}
    ~WireEnd() override {
      wire->abandoned = true;
      wire->end();
    }
    void send(std::string head, std::string bytes) override {
      wire->later([to = wire.get(), frame = head + bytes] {
        if (to->ended) return;
        EXPECT_TRUE(to->conversation.on_frame(frame));
      });
    }
    std::shared_ptr<Wire> wire;
  };

  bool fails() { return time_.below(100) < fault_percent; }
  static json::object failed(Errc code) { return {{"error", errc_name(code)}, {"text", "model"}}; }

  Body list() {
    json::array rows;
    for (const auto& [uid, one] : queues)
      rows.push_back(json::object{{"uid", uid},
                                  {"version", one.version},
                                  {"end", one.end},
                                  {"messages", one.messages.size()}});
    return {{{"queues", rows}, {"since", "all"}}};
  }

  static json::object read_one(const ModelQueue& from, const json::object& item, std::string& out) {
    broker::ContentsSlice slice;
    slice.from = slice.next = number_in(item, "from");
    slice.source_end = from.end;
    slice.window = {std::min(number_in(item, "live_from"), slice.from), slice.from};
    auto at = from.messages.lower_bound(slice.window.first);
    for (; at != from.messages.end() && at->first < slice.window.end; ++at) {
      if (!slice.live.empty() && slice.live.back().end == at->first)
        ++slice.live.back().end;
      else if (slice.live.size() < kRangesPerWindow)
        slice.live.push_back({at->first, at->first + 1});
      else
        slice.window.end = at->first;
    }
    std::string records;
    at = from.messages.lower_bound(slice.from);
    for (; at != from.messages.end() && slice.stretches.size() < kMessagesPerRead; ++at) {
      const std::string_view properties("\0\0", 2), body = at->second;
      const auto block = Block::make(broker::record_bytes(0, 0, properties.size(), body.size()));
      broker::RecordHeader header{};
      header.body_size = static_cast<std::uint32_t>(body.size());
      std::ranges::copy(body, broker::append_record(*block, header, "", "", properties));
      records += block->bytes();
      slice.stretches.push_back({at->first, 1, block->size()});
      slice.next = at->first + 1;
    }
    slice.records = records;
    const std::string bytes = broker::encode_slice(slice);
    out += bytes;
    return {{"size", bytes.size()},
            {"count", slice.stretches.size()},
            {"next", slice.next},
            {"more", at != from.messages.end()},
            {"end", from.end},
            {"messages", from.messages.size()},
            {"version", from.version},
            {"live_next", slice.window.end < slice.from ? slice.window.end : 0}};
  }

  Body read(const Body& body) {
    Body answer;
    json::array rows;
    for (const json::value& item : array_in(body.fields, "queues")) {
      const metadata::QueueUid uid = number_in(item.as_object(), "uid");
      rows.push_back(catalogue_.find_queue(uid) == nullptr ? failed(Errc::not_found)
                     : fails()                             ? failed(Errc::unavailable)
                               : read_one(queues[uid], item.as_object(), answer.bytes));
    }
    answer.fields["queues"] = rows;
    return answer;
  }

  static json::object load_one(ModelQueue& into, std::string_view bytes) {
    const auto slice = bytes.empty() ? empty_slice(1) : broker::decode_slice(bytes).value();
    if (slice.from > into.end) return {{"gap", true}};
    if (slice.source_end < slice.from) return failed(Errc::conflict);
    std::erase_if(into.messages, [&](const auto& message) {
      const auto covers = [&](const auto& range) {
        return range.first <= message.first && message.first < range.end;
      };
      return covers(slice.window) && std::ranges::none_of(slice.live, covers);
    });
    const char* record = slice.records.data();
    for (const auto& stretch : slice.stretches) {
      const broker::MessageView message(std::exchange(record, record + stretch.bytes));
      if (stretch.first < into.end) continue;
      into.end = stretch.first;
      into.publish(std::string(message.body()));
    }
    return {{"next", into.end}, {"messages", into.messages.size()}};
  }

  Body load(const Body& body) {
    json::array rows;
    std::string_view rest = body.bytes;
    for (const json::value& item : array_in(body.fields, "queues")) {
      const metadata::QueueUid uid = number_in(item.as_object(), "uid");
      const std::string_view bytes = rest.substr(0, number_in(item.as_object(), "size"));
      rest.remove_prefix(bytes.size());
      rows.push_back(catalogue_.find_queue(uid) == nullptr ? failed(Errc::not_found)
                     : !site().passive()                   ? failed(Errc::unavailable)
                                                           : load_one(queues[uid], bytes));
    }
    return {{{"queues", rows}}};
  }

  Timeline& time_;
  const std::string name_;
  metadata::Catalogue catalogue_;
  std::uint64_t version_{0};
  NullLogger log_;
  std::shared_ptr<char> life_;
  std::vector<std::shared_ptr<Wire>> wires_;
};

}  // namespace warren::standby
