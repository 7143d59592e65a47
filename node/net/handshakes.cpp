#include "node/net/handshakes.h"

#include <algorithm>
#include <utility>

#include "node/net/usable_cores.h"

namespace warren::server {

namespace {

/// The job is emptied on the loop, because the worker thread may drop the last reference to it.
struct HandshakeJob {
  Handshakes::Step step;
  std::string ciphertext;
  Handshakes::Done done;
};

}  // namespace

Handshakes::Handshakes(Loop& loop) : loop_(loop) {
  const unsigned threads = std::clamp(static_cast<unsigned>(usable_cores()) / 2, 1U, kThreadsMax);
  for (unsigned i = 0; i < threads; ++i) {
    threads_.push_back(std::make_unique<Background>([this](std::function<void()> work) {
      loop_.post([&loop = loop_, work = std::move(work)] {
        loop.refresh(LoopWork::clients);
        work();
      });
    }));
  }
}

void Handshakes::take(std::unique_ptr<TlsFilter> tls, std::string_view ciphertext, Done done) {
  auto job = std::make_shared<HandshakeJob>();
  job->step.tls = std::move(tls);
  job->ciphertext = ciphertext;
  job->done = std::move(done);
  threads_[next_++ % threads_.size()]->run([job] {
    job->step.result = job->step.tls->decrypt(job->ciphertext, job->step.plain);
    return [job] {
      const Done done = std::exchange(job->done, nullptr);
      done(std::move(job->step));
    };
  });
}

}  // namespace warren::server
