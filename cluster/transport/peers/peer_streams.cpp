#include "cluster/transport/peers/peer_streams.h"

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <utility>

#include "base/assert.h"
#include "base/bytes.h"
#include "cluster/transport/auth/crypto.h"
#include "cluster/transport/peers/peer_link.h"
#include "cluster/transport/sockets/send_backlog.h"

namespace warren::transport {
namespace {

grpc::ByteBuffer buffer_of(std::string bytes) {
  // The slice owns the string: no copy of what may be 256 KiB.
  auto* owned = new std::string(std::move(bytes));
  const grpc::Slice slice(
      owned->data(), owned->size(), [](void* text) { delete static_cast<std::string*>(text); },
      owned);
  return grpc::ByteBuffer(&slice, 1);
}

std::string text_of(const grpc::ByteBuffer& buffer) {
  std::vector<grpc::Slice> slices;
  if (!buffer.Dump(&slices).ok()) return {};
  std::string text;
  for (const grpc::Slice& slice : slices)
    text.append(reinterpret_cast<const char*>(slice.begin()), slice.size());
  return text;
}

}  // namespace

std::string accept_text(const std::string& open, const v1::StreamAccept& accept) {
  std::string text = open;
  ByteWriter to(text);
  to.u64(accept.incarnation());
  to.u32(accept.stream_version());
  if (accept.direct()) to.u8(1);  // only to those who know the field
  if (accept.metadata_over_grpc()) to.u8(2);
  return text;
}

// ---- the stream we open

std::shared_ptr<OutStream> OutStream::open(std::shared_ptr<PeerNetCore> core,
                                           std::shared_ptr<PeerLink> link,
                                           std::shared_ptr<Session> session, v1::StreamOpen open) {
  open.set_direct(core->goes_direct());
  open.set_metadata_over_grpc(true);  // A node of release 0.8.0 expects it.
  std::shared_ptr<OutStream> stream(
      new OutStream(std::move(core), std::move(link), std::move(session)));
  stream->self_ = stream;
  stream->open_bytes_ = open.SerializeAsString();
  stream->context_.AddMetadata(kOpenKey, stream->open_bytes_);
  stream->number_ = stream->session_->sign(stream->context_, kStreamMethod, stream->open_bytes_);
  stream->stub_.PrepareBidiStreamingCall(&stream->context_, kStreamMethod, {}, stream.get());
  stream->StartRead(&stream->read_);
  stream->AddHold();  // writes start outside reactions
  stream->StartCall();
  return stream;
}

void OutStream::write(Carrier carrier) {
  if (carrier == Carrier::direct) return direct_->write_soon();
  // The other frames of this turn join the same message. PeerNet::Post would cause another turn.
  const auto write = [self = self_] {
    const std::lock_guard guard(self->link_->lock());
    if (!self->cancelled_) self->write_next();
  };
  core_->goes_direct() ? boost::asio::post(*core_->options.loop.io, write) : core_->post(write);
}

void OutStream::write_next() {
  Rope message;
  if (!link_->next_write(this, Carrier::grpc, message, grpc_pace_.bytes())) return;
  began_ = std::chrono::steady_clock::now();
  written_ = buffer_of(std::move(message).flat());
  StartWrite(&written_);
}

void OutStream::cancel() {
  cancelled_ = true;
  context_.TryCancel();
  end_direct();
}

void OutStream::end_direct() {
  if (spare_) core_->post([spare = std::move(spare_)] { spare->close(); });
  if (direct_) core_->post([direct = std::move(direct_)] { direct->close(); });
}

Result<v1::StreamAccept> OutStream::check_accept() const {
  v1::StreamAccept accept;
  if (!accept.ParseFromString(text_of(read_)) || accept.stream_version() != kStreamVersion)
    return make_error(Errc::corruption, "malformed peer stream: bad acceptance");
  const std::string proof = call_proof(session_->proved.key, session_->proved.session_id, number_,
                                       kAcceptLabel, accept_text(open_bytes_, accept));
  if (!equal_secret(proof, accept.proof())) {
    return make_error(Errc::unauthenticated,
                      "the acceptance of the stream does not match its session");
  }
  return accept;
}

/// The link may write once it is known over what.
void OutStream::accepted(const v1::StreamAccept& accept) {
  if (cancelled_) return;
  if (!accept.direct() || !core_->goes_direct())
    return link_->out_accepted(this, accept.incarnation());
  if (!core_->goes_direct(session_->address)) {
    plan_retry();
    return link_->out_accepted(this, accept.incarnation());
  }
  connect_spare([this, incarnation = accept.incarnation()] {
    if (has_spare()) use_spare();
    link_->out_accepted(this, incarnation);
  });
}

void OutStream::connect_spare(std::function<void()> then) {
  spare_ = std::make_shared<DirectOut>(core_, self_);
  core_->post([spare = spare_, self = self_, then = std::move(then)] {
    spare->connect(*self->session_, self->number_, [self, then](bool taken) {
      const std::lock_guard guard(self->link_->lock());
      if (self->cancelled_) return;
      self->is_spare_ready_ = taken;
      if (taken) {
        self->link_->end_evidence.on_sending_over(self->spare_->descriptor());
      } else {
        self->end_direct();
        self->plan_retry();
      }
      then();
    });
  });
}

void OutStream::plan_retry() {
  constexpr Millis kLongestPauseMs = 60'000;
  retry_at_ = core_->clock.steady_ms() + retry_pause_ms_;
  retry_pause_ms_ = std::min(2 * retry_pause_ms_, kLongestPauseMs);
}

void OutStream::retry_direct(Millis now) {
  if (cancelled_ || !retry_at_ || now < *retry_at_) return;
  retry_at_.reset();
  connect_spare([] {});  // the link asks has_spare()
}

bool OutStream::next_write(Rope& message) {
  const std::lock_guard guard(link_->lock());
  return link_->next_write(this, Carrier::direct, message, pace_.bytes());
}

void OutStream::direct_broke(const std::string& why) {
  const std::lock_guard guard(link_->lock());
  link_->out_ended(this, "our connection to it broke: " + why);
  cancel();
}

void OutStream::OnReadDone(bool ok) {
  if (ok && !accepted_) shorten_backlog(session_->address, session_->port);
  std::unique_lock guard(link_->lock());
  if (!ok) {
    // Under the lock: from here on the link starts no write of this stream.
    cancelled_ = true;
    link_->out_ended(this, "our stream to it broke");
    guard.unlock();
    RemoveHold();
    return;
  }
  if (!accepted_) {
    accepted_ = true;
    const Result<v1::StreamAccept> accept = check_accept();
    if (accept) {
      accepted(*accept);
    } else {
      own_reason = accept.error().text;
      cancel();
    }
  }
  StartRead(&read_);
}

void OutStream::OnWriteDone(bool ok) {
  const std::lock_guard guard(link_->lock());
  if (!ok) return;  // the end follows
  grpc_pace_.wrote(written_.Length(), std::chrono::duration_cast<std::chrono::milliseconds>(
                                     std::chrono::steady_clock::now() - began_));
  write_next();
}

void OutStream::OnDone(const grpc::Status& status) {
  {
    const std::lock_guard guard(link_->lock());
    end_direct();
    link_->out_done(this, status);
  }
  const std::shared_ptr<OutStream> last = std::move(self_);
}

// ---- the stream we accept

void InStream::accept(const v1::StreamAccept& answer) {
  written_ = buffer_of(answer.SerializeAsString());
  StartWrite(&written_);
}

void InStream::read() {
  read_direct();
  read_grpc();
}

void InStream::read_direct() {
  if (direct_ && may_read_direct_) core_->post([direct = direct_] { direct->read_on(); });
}

void InStream::read_grpc() {
  if (!std::exchange(reading_, true)) StartRead(&read_);
}

void InStream::cancel() {
  cancelled_ = true;
  if (!ended_) context_->TryCancel();
  end_direct();
}

void InStream::end_direct() {
  if (direct_) core_->post([direct = std::move(direct_)] { direct->close(); });
}

void InStream::take_direct(std::shared_ptr<DirectIn> direct) {
  const std::lock_guard guard(link_->lock());
  if (ended_ || cancelled_) return core_->post([direct] { direct->close(); });
  end_direct();  // an attempt that the peer has abandoned
  direct_ = std::move(direct);
  if (link_->in_frames(this, {}, std::nullopt)) read();
}

void InStream::on_direct_used(int descriptor) {
  const std::lock_guard guard(link_->lock());
  if (!cancelled_ && !ended_) link_->end_evidence.on_receiving_over(descriptor);
}

bool InStream::take_frames(std::vector<LaneFrame> frames) {
  const std::lock_guard guard(link_->lock());
  return link_->in_frames(this, std::move(frames), PeerLink::Arrival::direct);
}

void InStream::direct_broke(const std::string& why) {
  const std::lock_guard guard(link_->lock());
  link_->in_broke(this, why);
  cancel();
}

void InStream::end() {
  if (ended_) return;
  ended_ = true;
  Finish({grpc::StatusCode::CANCELLED, "the stream ended"});
}

void InStream::OnReadDone(bool ok) {
  std::vector<LaneFrame> frames;
  Result<> decoded{};
  const auto arrival = ok && read_.Length() == 0 ? PeerLink::Arrival::keepalive : PeerLink::Arrival::grpc;
  if (ok) {
    std::vector<grpc::Slice> slices;
    if (!read_.Dump(&slices).ok()) ok = false;
    for (const grpc::Slice& slice : slices) {
      if (!decoded) break;
      decoded = reader_.feed({reinterpret_cast<const char*>(slice.begin()), slice.size()}, frames);
    }
    read_.Clear();
  }
  const std::lock_guard guard(link_->lock());
  reading_ = false;
  if (!ok || !decoded) {
    link_->in_broke(this, decoded ? "its stream ended" : decoded.error().text);
    cancel();
    return end();
  }
  const bool is_announcement = arrival == PeerLink::Arrival::keepalive && !std::exchange(may_read_direct_, true);
  if (link_->in_frames(this, std::move(frames), arrival)) is_announcement ? read() : read_grpc();
}

void InStream::OnWriteDone(bool ok) {
  if (ok) return;
  const std::lock_guard guard(link_->lock());
  link_->in_broke(this, "its stream ended");
}

void InStream::OnCancel() {
  const std::lock_guard guard(link_->lock());
  link_->in_broke(this, "its connection broke");
  end();
}

void InStream::OnDone() {
  {
    const std::lock_guard guard(link_->lock());
    ended_ = true;
    end_direct();
    link_->in_broke(this, "its stream ended");
  }
  const std::shared_ptr<InStream> last = std::move(self_);
}

}  // namespace warren::transport
