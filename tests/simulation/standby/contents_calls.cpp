#include "tests/simulation/standby/contents_calls.h"

#include <memory>
#include <utility>

#include "cluster/replica/reads/entry_loader.h"
#include "node/queues/contents/follow_job.h"

namespace warren::simulation::sites {
namespace {

namespace json = boost::json;
using broker::ContentsStep;
using standby::number_in;

standby::Body list_served_queues(ClusterNode& caller) {
  json::array rows;
  std::map<metadata::QueueUid, int> leaders;
  for (ClusterNode& node : caller.site.nodes) {
    if (!caller.site.reaches(caller, node)) continue;
    for (const auto& [uid, queue] : node.broker->queues().served()) {
      const auto source = broker::open_contents(node.contents(), queue->def(), true);
      const auto summary = source ? (*source)->summary() : broker::ContentsSummary{};
      rows.emplace_back(
          json::object{{"uid", uid},
                       {"vhost", queue->def().vhost},
                       {"name", queue->def().name},
                       {"version", broker::contents_version(node.contents(), queue->def())},
                       {"end", summary.end},
                       {"messages", summary.messages}});
      ++leaders[uid];
    }
  }
  const bool is_whole =
      rows.size() == leaders.size() && rows.size() == caller.broker->catalogue().queue_count();
  return {{{"queues", std::move(rows)}, {"since", "all"}, {"leaderless", is_whole ? 0 : 1}}};
}

/// Reads or loads the queues of one call, one after the other.
class QueueCall : public std::enable_shared_from_this<QueueCall> {
 public:
  QueueCall(ClusterNode& caller, std::string method, standby::Body request, standby::Reply reply)
      : caller_(caller),
        caller_life_(caller.life),
        method_(std::move(method)),
        request_(std::move(request)),
        reply_(std::move(reply)),
        rest_(request_.bytes) {}

  void begin_next() {
    if (caller_.life != caller_life_) return;
    const json::array& items = standby::array_in(request_.fields, "queues");
    if (rows_.size() == items.size()) {
      answer_.fields["queues"] = rows_;
      return caller_.after(500, [self = shared_from_this()] { self->reply_(self->answer_); });
    }
    const json::object& item = items[rows_.size()].as_object();
    const std::string_view bytes = rest_.substr(0, number_in(item, "size"));
    rest_.remove_prefix(bytes.size());
    const metadata::QueueUid uid = number_in(item, "uid");
    if (caller_.site.catalogue().find_queue(uid) == nullptr)
      return end_item(make_error(Errc::not_found, "the queue does not exist"));
    const std::uint64_t leader = caller_.broker->queues().leader_of(uid);
    node_ = leader == 0 ? &caller_ : &caller_.site.nodes[leader - 1];
    const auto* def = node_->up() ? node_->broker->catalogue().find_queue(uid) : nullptr;
    if (def == nullptr || !caller_.site.reaches(caller_, *node_))
      return end_item(make_error(Errc::unavailable, "the queue's leader does not answer"));
    node_life_ = node_->life;
    until_ = caller_.site.world.now() + 3'000'000;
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
    if (Prng& prng = caller_.site.world.prng; prng.below(100) < caller_.site.short_slice_percent)
      request.max_bytes = 1 + prng.below(prng.chance(1, 2) ? 500 : 50);
    read_.emplace(host(), def, request);
  }

  void begin_load(const metadata::QueueDef& def, const json::object& item, std::string_view bytes) {
    mirrors_ = standby::flag_in(item, "mirror");
    broker::LoadRequest request{number_in(item, "source"), mirrors_, std::nullopt};
    if (!bytes.empty()) request.slice = broker::decode_slice(bytes).value();
    caller_.site.bytes_loaded += bytes.size();
    load_.emplace(host(), def, std::move(request));
  }

  broker::ContentsHost host() {
    broker::ContentsHost parts = node_->contents();
    parts.loader = &loader_.emplace(replica::EntryLoader::Mode::ahead);
    return parts;
  }

  void step_soon() {
    World& world = caller_.site.world;
    world.after(world.prng.between(200, 3'000), [self = shared_from_this()] { self->step(); });
  }

  void step() {
    if (node_->life != node_life_ || caller_.site.world.now() > until_)
      return end_item(make_error(Errc::timeout, "the queue's leader has not answered"));
    if (load_ && mirrors_ && !load_->appended() &&
        node_->role().role != metadata::SiteRole::standby)
      return end_item(make_error(Errc::unavailable, "this cluster is not a standby"));
    Result<ContentsStep> stepped = ContentsStep::more;
    node_->run([&] {
      stepped = follow_ ? follow_->step(true) : load_ ? load_->step() : read_->step();
      if (!loader_->load([] {})) loader_->release_used();
    });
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
    caller_.site.bytes_read += read.slice.size();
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

  ClusterNode& caller_;
  const std::uint64_t caller_life_;
  const std::string method_;
  const standby::Body request_;
  const standby::Reply reply_;
  std::string_view rest_;  ///< the slices of the items that have not begun
  json::array rows_;
  standby::Body answer_;
  ClusterNode* node_{nullptr};  ///< where the current item runs
  std::uint64_t node_life_{0};
  Micros until_{0};
  bool mirrors_{false};
  std::optional<replica::EntryLoader> loader_;
  std::optional<broker::ReadJob> read_;
  std::optional<broker::LoadJob> load_;
  std::optional<broker::FollowJob> follow_;
};

}  // namespace

void call_contents(ClusterNode& caller, const std::string& method, standby::Body request,
                   standby::Reply reply) {
  if (method == "list_contents")
    return caller.after(1'000,
                        [&caller, reply = std::move(reply)] { reply(list_served_queues(caller)); });
  std::make_shared<QueueCall>(caller, method, std::move(request), std::move(reply))->begin_next();
}

bool visit_messages(Site& site, const std::string& queue, const MessageVisitor& visit) {
  const metadata::QueueDef* def = site.catalogue().find_queue("/", queue);
  for (ClusterNode& node : site.nodes) {
    if (def == nullptr || !node.up() || !node.broker->queues().served(def->uid)) continue;
    const auto source = broker::open_contents(node.contents(), *def, true);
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

std::optional<Bodies> bodies_of(Site& site, const std::string& queue) {
  Bodies bodies;
  const auto keep = [&bodies](broker::Position position, const broker::MessageView& message) {
    bodies.emplace(position, message.body());
  };
  if (!visit_messages(site, queue, keep)) return std::nullopt;
  return bodies;
}

}  // namespace warren::simulation::sites
