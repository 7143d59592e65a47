#include "node/cluster_access/slice_loads.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "node/message/contents_slice.h"

namespace warren::cluster_access {
namespace {

Result<Loaded> loaded_from(const Result<Body>& answer, std::size_t index) {
  if (!answer) return answer.error();
  const json::array& items = array_in(answer->fields, "queues");
  if (index >= items.size() || !items[index].is_object())
    return make_error(Errc::internal, "load_contents has left out a queue");
  const json::object& item = items[index].get_object();
  if (auto good = failure_in(item); !good) return good.error();
  if (flag_in(item, "gap")) return make_error(Errc::unavailable, "the copy lacks earlier messages");
  return Loaded{number_in(item, "next"), number_in(item, "messages")};
}

json::object load_item(const SliceLoad& load, std::size_t size) {
  return {{"uid", load.queue},
          {"source", load.source},
          {load.mirror ? "mirror" : "transient", true},
          {"size", size}};
}

/// Keeps itself alive until its last call is answered.
struct LoadRun : std::enable_shared_from_this<LoadRun> {
  ClusterAccess* env{nullptr};
  std::vector<SliceLoad> loads;
  std::function<void(std::vector<Result<Loaded>>)> done;
  std::vector<Result<Loaded>> results;

  void go_on() {
    if (results.size() == loads.size()) return done(std::move(results));
    if (const SliceLoad& next = loads[results.size()]; next.slice.size() > broker::kLoadCallBytes)
      return upload(next.source ^ static_cast<std::uint64_t>(env->wall_ms()), 0);
    Body request;
    json::array items;
    for (std::size_t i = results.size(); i < loads.size(); ++i) {
      std::string& slice = loads[i].slice;
      if (request.bytes.size() + slice.size() > broker::kLoadCallBytes) break;
      items.push_back(load_item(loads[i], slice.size()));
      if (request.bytes.empty())
        request.bytes = std::move(slice);
      else
        request.bytes += std::exchange(slice, {});
    }
    const std::size_t count = items.size();
    request.fields["queues"] = std::move(items);
    env->call("load_contents", std::move(request),
              [self = shared_from_this(), count](const Result<Body>& answer) {
                for (std::size_t i = 0; i < count; ++i)
                  self->results.push_back(loaded_from(answer, i));
                self->go_on();
              });
  }

  void upload(std::uint64_t id, std::size_t offset) {
    const SliceLoad& load = loads[results.size()];
    Body request{{}, load.slice.substr(offset, broker::kLoadCallBytes)};
    const std::size_t end = offset + request.bytes.size();
    json::object item = load_item(load, request.bytes.size());
    item["upload"] = id;
    item["total"] = load.slice.size();
    item["offset"] = offset;
    request.fields["queues"].emplace_array().emplace_back(std::move(item));
    env->call("load_contents", std::move(request),
              [self = shared_from_this(), id, end,
               last = end == load.slice.size()](const Result<Body>& answer) {
                Result<Loaded> loaded = loaded_from(answer, 0);
                if (loaded && !last) return self->upload(id, end);
                self->results.push_back(std::move(loaded));
                self->go_on();
              });
  }
};

}  // namespace

void load_slices(ClusterAccess& env, std::vector<SliceLoad> loads,
                 std::function<void(std::vector<Result<Loaded>>)> done) {
  const auto run = std::make_shared<LoadRun>();
  run->env = &env;
  run->loads = std::move(loads);
  run->done = std::move(done);
  run->go_on();
}

}  // namespace warren::cluster_access
