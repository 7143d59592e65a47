// The control methods read_contents and load_contents, which a backup, a restore and a standby use.
// A migration uses follow_stream too.

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/error_cause.h"
#include "base/plumbing/json_reader.h"
#include "base/text.h"
#include "node/broker/definitions/last_backup.h"
#include "node/cluster_access/slice_loads.h"
#include "node/control/contents/contents_call.h"
#include "node/control/contents/contents_listing.h"
#include "node/control/contents/slice_uploads.h"
#include "node/queues/contents/follow_job.h"
#include "node/queues/logs/copy_machine.h"
#include "node/queues/stream/follow_index.h"

namespace warren::server {

namespace json = boost::json;
using broker::ContentsStep;

namespace {

class ReadContents final : public ContentsCall {
 public:
  explicit ReadContents(AdminCall call)
      : ContentsCall(std::move(call), "read_contents", kPatienceMs),
        budget_(std::clamp<std::uint64_t>(number_in(call_.args, "max_bytes", kCallBytes), 1,
                                          broker::kLoadCallBytes)),
        room_(budget_) {}

 private:
  static constexpr Millis kPatienceMs = 3'000;
  static constexpr std::uint64_t kCallBytes = 4 << 20;
  static constexpr std::uint64_t kPositionMax = (std::uint64_t{1} << 47) - 1;

  bool tries_as_follower(const Item& item) const override {
    return !call_.flag("leader") && call_.app->group()->replica().core(item.def.uid) != nullptr;
  }

  /// Whether a stream's outbox has messages, or may have had some when `end` was determined.
  bool has_pending_messages(const metadata::QueueDef& def, broker::Position end) const {
    if (def.type != metadata::QueueType::stream) return false;
    queue_logs::CopyMachine* copy = contents_host(*call_.app).copy(def.uid);
    if (copy == nullptr || !copy->is_stream()) return false;
    const auto stream = copy->stream();
    const broker::FollowIndex* follow = stream->find_follow();
    return follow != nullptr &&
           (follow->waiting() != 0 || (follow->state().follows && stream->next() > end));
  }

  /// Another node gets a part of the call's budget that follows the number of its items.
  void adapt(json::object& args, std::size_t items) override {
    const std::uint64_t share = std::max<std::uint64_t>(1, budget_ * items / item_count());
    args["max_bytes"] = share;
    room_ -= std::min(room_, share);
  }

  Result<ContentsStep> step(std::size_t number, Item& item) override {
    auto job = jobs_.find(number);
    if (job == jobs_.end()) {
      broker::ReadRequest request;
      request.from = number_in(item.args, "from", 1);
      request.until = number_in(item.args, "until");
      request.max_bytes = number_in(item.args, "max_bytes", request.max_bytes);
      request.mirror = flag_in(item.args, "mirror");
      request.live_from = std::max<std::uint64_t>(1, number_in(item.args, "live_from", 1));
      request.transfers = call_.flag("transfers") && !request.mirror;
      if (item.def.delays ? call_.flag("routes") : request.transfers)
        request.find_target = broker::targets_by_uid(call_.broker().catalogue());
      if (request.from == 0 || request.from > kPositionMax)
        return make_error(Errc::invalid_argument, "'from' is not a position");
      job = jobs_.try_emplace(number, host(), item.def, request).first;
    }
    // The first slice here is never empty for want of room, so that every call makes progress.
    auto stepped = job->second.step(std::max<std::uint64_t>(room_, has_read_ ? 0 : 1));
    if (stepped && is_out_of_time() && job->second.has_messages()) stepped = ContentsStep::done;
    if (!stepped || *stepped != ContentsStep::done) return stepped;
    broker::ReadOutcome read = job->second.finish();
    json::object result{{"uid", item.def.uid},
                        {"size", read.slice.size()},
                        {"next", read.next},
                        {"more", read.more},
                        {"end", read.end},
                        {"count", read.count},
                        {"messages", read.messages},
                        {"version", job->second.version()},
                        {"live_next", read.live_next}};
    if (has_pending_messages(item.def, read.end)) result["migrating"] = true;
    item.result = std::move(result);
    room_ -= std::min<std::uint64_t>(room_, read.slice.size());
    has_read_ |= read.count != 0;
    item.output = std::move(read.slice);
    jobs_.erase(job);
    return stepped;
  }

  const std::uint64_t budget_;
  std::uint64_t room_;
  bool has_read_{false};
  std::map<std::size_t, broker::ReadJob> jobs_;
};

SliceUploads::Part upload_part(const json::object& args) {
  return {number_in(args, "upload"), number_in(args, "total"), number_in(args, "offset")};
}

class LoadContents final : public ContentsCall {
 public:
  LoadContents(AdminCall call, std::shared_ptr<SliceUploads> uploads)
      : ContentsCall(std::move(call), "load_contents", kPatienceMs), uploads_(std::move(uploads)) {}

 private:
  static constexpr Millis kPatienceMs = 15'000;

  struct Load {
    std::string uploaded;  ///< a slice that came in parts; the job points into it
    std::unique_ptr<broker::LoadJob> job;
  };

  bool holds_up_its_queue(std::size_t number) const override {
    return !loads_.at(number).job->appended();
  }

  /// A stale call must not change a cluster that has been promoted, or made a standby, meanwhile.
  Result<void> check_role(const Item& item) const {
    const metadata::SiteDef& site = call_.broker().catalogue().cluster().site;
    if (!flag_in(item.args, "mirror")) {
      if (!site.passive()) return {};
      return make_error(Errc::permission_denied, metadata::site_refusal(site));
    }
    if (site.role == metadata::SiteRole::standby) return {};
    return make_error(Errc::unavailable, "this cluster is not a standby");
  }

  /// A node passes a mark on to dead letters only if it knows that the restore is unfinished.
  Result<broker::RestoreMark> restore_mark(const Item& item) const {
    const metadata::Catalogue& catalogue = call_.broker().catalogue();
    const std::string key = text_in(item.args, "restore");
    if (key.empty() || item.input.empty()) return broker::RestoreMark{0};
    if (!broker::unfinished_restore(catalogue, key))
      return make_error(Errc::unavailable, "its node has no record of the restore");
    return broker::restore_mark_of(key);
  }

  /// Names the full queue that holds up the messages, and lets those that wait be sent again.
  void report_leaving(Item& item, const broker::LoadOutcome& loaded) const {
    broker::Queues& queues = call_.broker().queues();
    (*item.result)["leaving"] = loaded.leaving;
    if (loaded.leaving == 0) return;
    if (const metadata::QueueDef* full = call_.broker().catalogue().find_queue(
            queues.sender().refuser_of_restored(item.def.uid)))
      (*item.result)["refused_by"] = printable(full->name);
    if (const auto queue = queues.served(item.def.uid); queue && flag_in(item.args, "retry"))
      queue->retry_dead_letters();
  }

  /// Leaves the load without a job when more parts of its slice are to come.
  Result<void> begin(const Item& item, Load& load) {
    broker::LoadRequest request{number_in(item.args, "source"), flag_in(item.args, "mirror"),
                                std::nullopt};
    if (request.source == 0) return make_error(Errc::invalid_argument, "'source' is missing");
    request.protects = !request.mirror && flag_in(item.args, "protects");
    request.allows_transient = !request.mirror && flag_in(item.args, "transient");
    request.find_target = broker::targets_by_name(call_.broker().catalogue(), item.def);
    if (item.args.contains("unused_at")) request.unused_at = number_in(item.args, "unused_at");
    request.leaving_below = number_in(item.args, "leaving_below");
    const auto mark = restore_mark(item);
    if (!mark) return mark.error();
    request.restore_mark = *mark;
    std::string_view bytes = item.input;
    if (item.args.contains("upload")) {
      auto whole = uploads_->add(call_.node, upload_part(item.args), bytes);
      if (!whole) return whole.error();
      if (whole->empty()) return {};
      bytes = load.uploaded = std::move(*whole);
    }
    if (!bytes.empty()) {
      auto slice = broker::decode_slice(bytes);
      if (!slice) return slice.error();
      request.slice = std::move(*slice);
    }
    load.job = std::make_unique<broker::LoadJob>(host(), item.def, std::move(request));
    return {};
  }

  Result<ContentsStep> step(std::size_t number, Item& item) override {
    Load& load = loads_[number];
    if (!load.job || !load.job->appended())
      if (const auto allowed = check_role(item); !allowed) return allowed.error();
    if (!load.job) {
      if (const auto begun = begin(item, load); !begun) return begun.error();
      if (load.job) return ContentsStep::more;
      item.result = json::object{{"staged", true}};
      return ContentsStep::done;
    }
    const broker::Alarms& alarms = call_.broker().alarms();
    auto stepped = load.job->step(alarms.list().empty());
    if (!stepped && stepped.error().code == Errc::exhausted)
      return make_error(Errc::unavailable,
                        fmt::format("no messages are added while a node is {}",
                                    alarms.any() ? alarms.reason() : "short of disc or memory"),
                        Cause::load_refused_by_alarm);
    if (!stepped || *stepped != ContentsStep::done) return stepped;
    const broker::LoadOutcome& loaded = load.job->outcome();
    item.result = json::object{{"next", loaded.next},
                               {"added", loaded.added},
                               {"removed", loaded.removed},
                               {"messages", loaded.messages},
                               {"published", loaded.published},
                               {"gap", loaded.gap},
                               {"end", loaded.end}};
    if (item.args.contains("leaving_below")) report_leaving(item, loaded);
    return stepped;
  }

  const std::shared_ptr<SliceUploads> uploads_;
  std::map<std::size_t, Load> loads_;
};

class FollowStream final : public ContentsCall {
 public:
  FollowStream(AdminCall call, std::shared_ptr<SliceUploads> uploads)
      : ContentsCall(std::move(call), "follow_stream", kPatienceMs), uploads_(std::move(uploads)) {}

 private:
  static constexpr Millis kPatienceMs = 10'000;

  Result<ContentsStep> begin(std::size_t number, Item& item) {
    const bool in_parts = item.args.contains("upload");
    const auto whole = in_parts ? uploads_->add(call_.node, upload_part(item.args), item.input)
                                : Result<std::string>(std::string());
    if (!whole) return whole.error();
    if (in_parts && whole->empty()) {
      item.result = json::object{{"staged", true}};
      return ContentsStep::done;
    }
    auto request = broker::decode_follow_request(in_parts ? std::string_view(*whole) : item.input);
    if (!request) return make_error(Errc::invalid_argument, "the request is malformed");
    jobs_.try_emplace(number, host(), item.def.uid, std::move(*request));
    return ContentsStep::more;
  }

  Result<ContentsStep> step(std::size_t number, Item& item) override {
    if (const metadata::SiteDef& site = call_.broker().catalogue().cluster().site; site.passive())
      return make_error(Errc::permission_denied, metadata::site_refusal(site));
    const auto job = jobs_.find(number);
    if (job == jobs_.end()) return begin(number, item);
    auto stepped = job->second.step(call_.broker().alarms().list().empty());
    if (!stepped || *stepped != ContentsStep::done) return stepped;
    item.output = broker::encode_follow_answer(job->second.answer());
    item.result = json::object{{"size", item.output.size()}};
    return stepped;
  }

  const std::shared_ptr<SliceUploads> uploads_;
  std::map<std::size_t, broker::FollowJob> jobs_;
};

}  // namespace

void add_contents_methods(AdminTable& table) {
  table["list_contents"] = reading(Needs::app, list_contents);
  table["read_contents"] = reading(Needs::app, [](AdminCall& call) {
    std::make_shared<ReadContents>(std::move(call))->start();
  });
  table["follow_stream"] =
      reading(Needs::app, [uploads = std::make_shared<SliceUploads>()](AdminCall& call) {
        std::make_shared<FollowStream>(std::move(call), uploads)->start();
      });
  // A restore is audited once, when it begins, and not for each of its thousands of calls.
  table["load_contents"] =
      reading(Needs::app, [uploads = std::make_shared<SliceUploads>()](AdminCall& call) {
        std::make_shared<LoadContents>(std::move(call), uploads)->start();
      });
}

}  // namespace warren::server
