#include "cluster/transport/calls/call_stream.h"

#include <algorithm>
#include <boost/json.hpp>

#include "base/error_cause.h"
#include "cluster/transport/calls/call_args.h"

namespace warren::transport {
namespace {

constexpr std::size_t kWriteTargetBytes = 64 * 1024;
constexpr std::size_t kResultPartBytes = 256 * 1024;

}  // namespace

bool CallState::add_row(std::string row) {
  Step step = Step::nothing;
  {
    const std::lock_guard guard(lock_);
    if (answered_ || cancelled_) return false;
    row_bytes_ += row.size();
    const bool has_room = charge_.add(row.size());
    rows_.push_back(std::move(row));
    if (row_bytes_ > backlog_max_) {
      set_error({Errc::exhausted,
                 "the answer grew faster than it was read; ask for fewer columns or objects"});
    } else if (!has_room) {
      set_error({Errc::exhausted, std::string(kNoRoomForAnswer)});
      rows_.clear();
      charge_.set(row_bytes_ = 0);
    }
    step = next_step();
  }
  run(step);
  return true;
}

void CallState::finish(std::string result) {
  Step step = Step::nothing;
  {
    const std::lock_guard guard(lock_);
    if (answered_ || cancelled_) return;
    answered_ = true;
    result_ = std::move(result);
    charge_.add(result_.size());
    step = next_step();
  }
  run(step);
}

void CallState::fail(const Error& error) {
  Step step = Step::nothing;
  {
    const std::lock_guard guard(lock_);
    if (answered_ || cancelled_) return;
    set_error(error);
    step = next_step();
  }
  run(step);
}

void CallState::set_error(Error error) {
  answered_ = true;
  error_ = std::move(error);
}

bool CallState::closed() const {
  const std::lock_guard guard(lock_);
  return cancelled_;
}

bool CallState::answered() const {
  const std::lock_guard guard(lock_);
  return answered_;
}

void CallState::attach(CallReactor* reactor) {
  const std::lock_guard guard(lock_);
  reactor_ = reactor;
}

void CallState::detach() {
  const std::lock_guard guard(lock_);
  reactor_ = nullptr;
  cancelled_ = true;
}

void CallState::on_write_done(bool ok) {
  Step step = Step::nothing;
  {
    const std::lock_guard guard(lock_);
    writing_ = false;
    if (!ok) cancelled_ = true;
    step = next_step();
  }
  run(step);
}

void CallState::on_cancel() {
  Step step = Step::nothing;
  {
    const std::lock_guard guard(lock_);
    cancelled_ = true;
    rows_.clear();
    step = next_step();
  }
  run(step);
}

/// Under the lock: decides the one thing to do next and marks it as being done.
CallState::Step CallState::next_step() {
  if (writing_ || ending_ || reactor_ == nullptr) return Step::nothing;
  if (cancelled_) {
    ending_ = true;
    return Step::end;
  }
  // A node uses no row before the answer is complete, and each write wakes threads on both sides.
  const std::size_t least_bytes = peer.role == "node" ? std::min(kWriteTargetBytes, backlog_max_ / 2) : 0;
  if (!answered_ && (rows_.empty() || row_bytes_ < least_bytes)) return Step::nothing;
  message_.Clear();
  std::size_t bytes = 0;
  while (!rows_.empty() && bytes < kWriteTargetBytes) {
    bytes += rows_.front().size();
    row_bytes_ -= rows_.front().size();
    message_.add_rows(std::move(rows_.front()));
    rows_.pop_front();
  }
  charge_.subtract(bytes);
  if (answered_ && rows_.empty()) {
    if (error_) {
      message_.mutable_error()->set_code(static_cast<std::uint32_t>(error_->code));
      message_.mutable_error()->set_text(error_->text);
      message_.mutable_error()->set_cause(wire_name(error_->cause));
    } else {
      message_.set_result_part(result_.substr(result_sent_, kResultPartBytes));
      result_sent_ += message_.result_part().size();
    }
    ending_ = error_ || result_sent_ == result_.size();
    message_.set_last(ending_);
    if (ending_) message_.set_node_name(node_name_);
  }
  if (seal_ != nullptr) {
    const std::string text = message_.SerializeAsString();
    message_.Clear();
    message_.set_sealed(seal_->seal(text));
  }
  writing_ = true;
  return ending_ ? Step::write_and_end : Step::write;
}

/// Outside the lock: the marks set by next_step keep every other thread from doing the same, and
/// the reactor lives until Finish.
void CallState::run(Step step) {
  if (step == Step::write) reactor_->StartWrite(&message_);
  if (step == Step::write_and_end) reactor_->StartWriteAndFinish(&message_, {}, grpc::Status::OK);
  if (step == Step::end) reactor_->Finish(grpc::Status::OK);
}

CallReactor::CallReactor(std::shared_ptr<CallState> state, std::atomic<std::size_t>& calls)
    : state_(std::move(state)), calls_(calls) {
  state_->attach(this);
}

void CallReactor::OnDone() {
  state_->detach();
  --calls_;
  delete this;
}

StreamSink::~StreamSink() {
  state_->fail({Errc::internal, "the node gave no answer to this call"});
}

Actor StreamSink::caller() const {
  Actor actor = caller_;
  actor.requester = Requester([call = std::weak_ptr(state_)] {
    const auto state = call.lock();
    return state && !state->closed() && !state->answered();
  });
  return actor;
}

bool StreamSink::row(const boost::json::object& row) {
  if (columns_.empty()) return state_->add_row(boost::json::serialize(row));
  boost::json::object kept;
  for (const auto& cell : row) {
    if (columns_.contains(std::string_view(cell.key()))) kept.emplace(cell.key(), cell.value());
  }
  return state_->add_row(boost::json::serialize(kept));
}

void StreamSink::done(const boost::json::value& result) {
  state_->finish(encode_call_json(result));
}

}  // namespace warren::transport
