#include "node/runtime/crash/signal_stack.h"

#include <dlfcn.h>
#include <sys/mman.h>

#include <cerrno>
#include <csignal>
#include <cstddef>
#include <new>

namespace warren::server {

namespace {

/// Its pages take no memory until a handler runs.
class SignalStack {
 public:
  SignalStack() {
    stack_t stack{};
    if (::sigaltstack(nullptr, &stack) != 0 || (stack.ss_flags & SS_DISABLE) == 0) return;
    pages_ = ::mmap(nullptr, kBytes, PROT_READ | PROT_WRITE,
                    MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
    stack = {.ss_sp = pages_, .ss_flags = 0, .ss_size = kBytes};
    if (pages_ != MAP_FAILED) ::sigaltstack(&stack, nullptr);
  }
  ~SignalStack() {
    const stack_t none{.ss_sp = nullptr, .ss_flags = SS_DISABLE, .ss_size = 0};
    if (pages_ != MAP_FAILED && ::sigaltstack(&none, nullptr) == 0) ::munmap(pages_, kBytes);
  }
  SignalStack(const SignalStack&) = delete;
  SignalStack& operator=(const SignalStack&) = delete;

 private:
  static constexpr std::size_t kBytes = 128 << 10;
  void* pages_{MAP_FAILED};
};

struct ThreadWork {
  void* (*run)(void*);
  void* argument;
};

void* run_with_signal_stack(void* given) {
  const ThreadWork work = *static_cast<ThreadWork*>(given);
  delete static_cast<ThreadWork*>(given);
  give_thread_a_signal_stack();
  return work.run(work.argument);
}

}  // namespace

void give_thread_a_signal_stack() { thread_local const SignalStack stack; }

int create_thread_with_signal_stack(pthread_t* thread, const pthread_attr_t* attributes,
                                    void* (*run)(void*), void* argument) {
  static const auto create =
      reinterpret_cast<decltype(&::pthread_create)>(::dlsym(RTLD_NEXT, "pthread_create"));
  auto* const work = new (std::nothrow) ThreadWork{run, argument};
  if (work == nullptr) return EAGAIN;
  const int error = create(thread, attributes, run_with_signal_stack, work);
  if (error != 0) delete work;
  return error;
}

}  // namespace warren::server
