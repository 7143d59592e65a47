#include "tests/simulation/standby/contents_calls.h"

#include <memory>
#include <set>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "cluster/replica/reads/entry_loader.h"
#include "node/queues/contents/follow_job.h"
#include "node/queues/logs/copy_machine.h"

namespace warren::simulation::sites {
namespace {

namespace json = boost::json;
using broker::ContentsStep;

std::size_t count_stored_queues(const metadata::Catalogue& catalogue) {
  std::size_t count = 0;
  for (const auto& [name, vhost] : catalogue.vhosts())
    vhost.each_queue([&count](const metadata::QueueDef& def) {
      if (broker::has_stored_contents(def)) ++count;
    });
  return count;
}

standby::Body list_served_queues(const Cluster& site, const App& caller) {
  json::array rows;
  std::set<metadata::QueueUid> led;
  for (App* app : site.apps()) {
    if (!site.reaches(caller.machine(), app->machine())) continue;
    const broker::ContentsHost host = app->contents_host();
    for (const auto& [uid, queue] : app->broker().queues().served()) {
      if (!broker::has_stored_contents(queue->def())) continue;
      const auto source = broker::open_contents(host, queue->def(), true);
      const auto summary = source ? (*source)->summary() : broker::ContentsSummary{};
      rows.emplace_back(json::object{{"uid", uid},
                                     {"vhost", queue->def().vhost},
                                     {"name", queue->def().name},
                                     {"version", broker::contents_version(host, queue->def())},
                                     {"end", summary.end},
                                     {"messages", summary.messages}});
      led.insert(uid);
    }
  }
  const bool is_whole =
      rows.size() == led.size() && rows.size() == count_stored_queues(caller.broker().catalogue());
  return {{{"queues", std::move(rows)}, {"since", "all"}, {"leaderless", is_whole ? 0 : 1}}};
}

/// Reads or loads the queues of one call, one after the other.
class QueueCall : public std::enable_shared_from_this<QueueCall> {
 public:
  QueueCall(Cluster& site, App& caller, std::string method, standby::Body request,
            standby::Reply reply)
      : site_(site),
        caller_(caller),
        caller_life_(caller.loop().life()),
        method_(std::move(method)),
        request_(std::move(request)),
        reply_(std::move(reply)),
        rest_(request_.bytes) {}

  void begin_next() {
    if (caller_life_.expired()) return;
    const json::array& items = array_in(request_.fields, "queues");
    if (rows_.size() == items.size()) {
      answer_.fields["queues"] = rows_;
      return run_after(caller_, 500, [self = shared_from_this()] { self->reply_(self->answer_); });
    }
    const json::object& item = items[rows_.size()].as_object();
    const std::string_view bytes = rest_.substr(0, number_in(item, "size"));
    rest_.remove_prefix(bytes.size());
    const metadata::QueueUid uid = number_in(item, "uid");
    if (caller_.broker().catalogue().find_queue(uid) == nullptr)
      return end_item(make_error(Errc::not_found, "the queue does not exist"));
    const Machine* leader = site_.find(raft::NodeId(caller_.broker().queues().leader_of(uid)));
    node_ = leader == nullptr ? &caller_ : leader->app();
    const auto* def = node_ != nullptr ? node_->broker().catalogue().find_queue(uid) : nullptr;
    if (def == nullptr || !site_.reaches(caller_.machine(), node_->machine()))
      return end_item(make_error(Errc::unavailable, "the queue's leader does not answer"));
    node_life_ = node_->loop().life();
    until_ = site_.world.now() + 3'000'000;
    if (method_ == "follow_stream")
      follow_.emplace(host(), uid, broker::decode_follow_request(bytes).value());
    else if (method_ == "load_contents")
      begin_load(*def, item, bytes);
    else
      begin_read(*def, item);
    step_soon();
  }

 private:
  void begin_read(const metadata::QueueDef& def, const json::object& item) {
    broker::ReadRequest request;
    request.from = number_in(item, "from");
    request.live_from = number_in(item, "live_from");
    request.mirror = true;
    request.max_bytes = number_in(item, "max_bytes");
    if (Prng& prng = site_.world.prng; prng.below(100) < site_.short_slice_percent)
      request.max_bytes = 1 + prng.below(prng.chance(1, 2) ? 500 : 50);
    read_.emplace(host(), def, request);
  }

  void begin_load(const metadata::QueueDef& def, const json::object& item, std::string_view bytes) {
    mirrors_ = flag_in(item, "mirror");
    broker::LoadRequest request{number_in(item, "source"), mirrors_, std::nullopt};
    if (!bytes.empty()) request.slice = broker::decode_slice(bytes).value();
    site_.bytes_loaded += bytes.size();
    load_.emplace(host(), def, std::move(request));
  }

  broker::ContentsHost host() {
    broker::ContentsHost parts = node_->contents_host();
    parts.loader = &loader_.emplace(replica::EntryLoader::Mode::ahead);
    return parts;
  }

  void step_soon() {
    World& world = site_.world;
    world.after(world.prng.between(200, 3'000), [self = shared_from_this()] { self->step(); });
  }

  void step() {
    if (node_life_.expired() || site_.world.now() > until_)
      return end_item(make_error(Errc::timeout, "the queue's leader has not answered"));
    if (load_ && mirrors_ && !load_->appended() &&
        node_->broker().catalogue().cluster().site.role != metadata::SiteRole::standby)
      return end_item(make_error(Errc::unavailable, "this cluster is not a standby"));
    const auto stepped = follow_ ? follow_->step(true) : load_ ? load_->step() : read_->step();
    if (!loader_->load([] {})) loader_->release_used();
    node_->want_turn();
    if (!stepped) return end_item(stepped.error());
    if (*stepped != ContentsStep::done) return step_soon();
    if (follow_) {
      const std::string bytes = broker::encode_follow_answer(follow_->answer());
      answer_.bytes += bytes;
      return end_item(json::object{{"size", bytes.size()}});
    }
    if (load_) {
      const broker::LoadOutcome& loaded = load_->outcome();
      return end_item(
          json::object{{"next", loaded.next}, {"messages", loaded.messages}, {"gap", loaded.gap}});
    }
    const broker::ReadOutcome read = read_->finish();
    answer_.bytes += read.slice;
    site_.bytes_read += read.slice.size();
    end_item(json::object{{"size", read.slice.size()},
                          {"next", read.next},
                          {"more", read.more},
                          {"end", read.end},
                          {"count", read.count},
                          {"messages", read.messages},
                          {"version", read_->version()},
                          {"live_next", read.live_next}});
  }

  void end_item(const Result<json::object>& row) {
    rows_.emplace_back(row ? *row : cluster_access::failure_fields(row.error()));
    read_.reset();
    load_.reset();
    follow_.reset();
    begin_next();
  }

  Cluster& site_;
  App& caller_;
  const std::weak_ptr<const void> caller_life_;
  const std::string method_;
  const standby::Body request_;
  const standby::Reply reply_;
  std::string_view rest_;  ///< the slices of the items that have not begun
  json::array rows_;
  standby::Body answer_;
  App* node_{nullptr};  ///< where the current item runs
  std::weak_ptr<const void> node_life_;
  Micros until_{0};
  bool mirrors_{false};
  std::optional<replica::EntryLoader> loader_;
  std::optional<broker::ReadJob> read_;
  std::optional<broker::LoadJob> load_;
  std::optional<broker::FollowJob> follow_;
};

}  // namespace

void call_contents(Cluster& site, App& caller, const std::string& method, standby::Body request,
                   standby::Reply reply) {
  if (caller.machine().app() == nullptr)
    return run_after(caller, 0, [reply = std::move(reply)] {
      reply(make_error(Errc::unavailable, "the app is starting"));
    });
  if (method == "list_contents")
    return run_after(caller, 1'000, [&site, &caller, reply = std::move(reply)] {
      reply(list_served_queues(site, caller));
    });
  std::make_shared<QueueCall>(site, caller, method, std::move(request), std::move(reply))
      ->begin_next();
}

bool visit_messages(const Cluster& site, const std::string& queue, const MessageVisitor& visit) {
  const metadata::QueueDef* def = site.catalogue().find_queue("/", queue);
  for (App* app : site.apps()) {
    if (def == nullptr || !app->broker().queues().served(def->uid)) continue;
    const broker::ContentsHost host = app->contents_host();
    const auto source = broker::open_contents(host, *def, true);
    if (!source) continue;
    broker::ReadRequest all;
    all.max_bytes = SIZE_MAX;
    broker::SliceReader reader(all);
    auto stepped = reader.step(**source);
    while (stepped && *stepped == ContentsStep::more) stepped = reader.step(**source);
    if (!stepped || *stepped != ContentsStep::done) continue;
    const std::string bytes = reader.finish().slice;
    const broker::ContentsSlice slice = broker::decode_slice(bytes).value();
    for (broker::SliceWalk walk(slice); !walk.at_end(); walk.advance())
      visit(walk.position(), walk.message());
    return true;
  }
  return false;
}

std::optional<Bodies> bodies_of(const Cluster& site, const std::string& queue) {
  Bodies bodies;
  const auto keep = [&bodies](broker::Position position, const broker::MessageView& message) {
    bodies.emplace(position, message.body());
  };
  if (!visit_messages(site, queue, keep)) return std::nullopt;
  return bodies;
}

}  // namespace warren::simulation::sites
