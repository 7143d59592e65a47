#include "node/control/listings/cluster_listing.h"

#include <algorithm>
#include <deque>

#include "base/assert.h"
#include "base/json_memory.h"
#include "base/memory/answer_charge.h"

namespace warren::server {

namespace json = boost::json;

namespace {

/// A listing of an unknown size leaves room for a few more.
std::uint64_t expected_bytes(const ListingMemory& memory, const std::string& method) {
  constexpr std::uint64_t kUnknownMax = 64 << 20;
  const auto known = memory.gathered_bytes.find(method);
  return known != memory.gathered_bytes.end() ? known->second
                                              : std::min(kUnknownMax, memory.account->share() / 4);
}

/// This node's rows go to the merger as they come, and those of the other members follow in
/// slices. All members are asked at once, so silent members cost the caller one time limit in all.
class ClusterListing final : public transport::CallSink,
                             public std::enable_shared_from_this<ClusterListing> {
 public:
  ClusterListing(const AdminCall& call, std::string method, MakeMerger merge)
      : call_(call),
        method_(std::move(method)),
        merger_(merge(call)),
        charge_(call.node.listings().account) {}

  void begin() {
    charge_.set(expected_bytes(call_.node.listings(), method_));
    MemberQuestion to_all{call_.node.cluster().other_names(), method_, call_.args};
    to_all.args["local_only"] = true;
    for (const MemberQuestion& question : merger_->questions(std::move(to_all))) ask(question);
  }

  bool row(const json::object& row) override { return merger_->add(row); }
  void done(const json::value&) override { part_ended(); }
  void on_failure(const Error& error) override { call_.sink->fail(error); }
  bool closed() const override { return call_.sink->closed(); }
  Millis deadline_ms() const override { return call_.sink->deadline_ms(); }
  const transport::PeerIdentity& peer() const override { return call_.sink->peer(); }

 private:
  void ask(const MemberQuestion& question) {
    ++open_parts_;
    call_.node.cluster().ask_members(
        question.members, question.method, question.args,
        call_.node.settings().cluster.status_timeout_ms,
        [self = shared_from_this()](std::vector<transport::NodeAnswer> answers) {
          for (auto& one : answers) self->answers_.push_back(std::move(one));
          self->part_ended();
        });
  }

  void part_ended() {
    if (--open_parts_ > 0 || closed() || !call_.goes_on()) return;
    count_answers();
    for (const auto& one : answers_)
      if (!one.answer) silent_.emplace_back(one.node_name);
    call_.node.loop().background_tasks().add(method_, [self = shared_from_this()] {
      if (self->closed() || !self->call_.goes_on()) return false;
      if (self->step()) return true;
      self->charge_.set(0);
      json::object result;
      if (!self->silent_.empty()) result["silent_members"] = std::move(self->silent_);
      self->merger_->end(result);
      return false;
    });
  }

  /// The rows of one listing are alike. A list of one virtual host must not hide that of all.
  void count_answers() {
    std::uint64_t bytes = 0;
    for (const auto& one : answers_)
      if (one.answer && !one.answer->rows.empty())
        bytes += one.answer->rows.size() * memory_of(one.answer->rows.front());
    charge_.set(bytes);
    std::uint64_t& recent = call_.node.listings().gathered_bytes[method_];
    recent = std::max(bytes, recent / 4 * 3);
  }

  bool step() {
    if (answers_.empty()) return merger_->finish();
    auto& one = answers_.front();
    if (one.answer && next_row_ < one.answer->rows.size()) {
      const json::object next = std::move(one.answer->rows[next_row_++]);
      return merger_->add(next);
    }
    if (!one.answer) {
      const auto* member = call_.broker().catalogue().find_member(std::string_view(one.node_name));
      if (member != nullptr && merger_->stand_in(*member, one.answer.error())) return true;
    }
    next_row_ = 0;
    answers_.pop_front();
    return true;
  }

  const AdminCall call_;
  const std::string method_;
  const std::unique_ptr<RowMerger> merger_;
  int open_parts_{1};  ///< this node's own rows, and each question that has no answer yet
  std::deque<transport::NodeAnswer> answers_;
  std::size_t next_row_{0};  ///< in the first of `answers_`
  json::array silent_;
  AnswerCharge charge_;  ///< of `answers_`
};

}  // namespace

bool has_room_to_gather(Node& node, const std::string& method) {
  return AnswerCharge(node.listings().account).set(expected_bytes(node.listings(), method));
}

std::shared_ptr<transport::CallSink> begin_cluster_listing(const AdminCall& call,
                                                           const std::string& method,
                                                           MakeMerger merge) {
  auto listing = std::make_shared<ClusterListing>(call, method, merge);
  listing->begin();
  return listing;
}

void list_other_members(const AdminCall& call, const std::string& method) {
  const AdminMethod* found = find_admin_method(method);
  WARREN_ASSERT(found != nullptr && found->merge != nullptr);
  begin_cluster_listing(call, method, found->merge)->done(json::object{});
}

}  // namespace warren::server
