#include "node/runtime/state_writer.h"

#include <boost/asio/post.hpp>
#include <utility>

#include "node/net/loop.h"

namespace warren::server {

StateWriter::~StateWriter() { finish_writes(); }

void StateWriter::finish_writes() {
  if (thread_) thread_->join();
  thread_.reset();
}

Result<void> StateWriter::write(const membership::StateFile& file,
                                const membership::LocalState& state) {
  finish_writes();
  auto written = file.write(state);
  failed_ = failed_ && !written;
  return written;
}

void StateWriter::write_soon(membership::StateFile file, membership::LocalState state, Done done) {
  if (!thread_) thread_.emplace(1);
  ++under_way_;
  boost::asio::post(*thread_, [this, file = std::move(file), state = std::move(state),
                               done = std::move(done)]() mutable {
    loop_.post([this, written = file.write(state), done = std::move(done)] {
      if (--under_way_ == 0) finish_writes();
      failed_ = !written;
      loop_.refresh();
      done(written);
      loop_.want_turn();
    });
  });
}

}  // namespace warren::server
