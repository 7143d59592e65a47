#pragma once
// Assertions that stay on in every build: for the impossible, never for input.

#include <cstdio>
#include <cstdlib>

namespace warren {

/// Code that can recover from a failed assertion sets this while it runs. The function may throw.
inline thread_local void (*on_failed_assertion)(const char* condition, const char* file, int line) = nullptr;

/// The assertion for which this thread ends the process. The report of the crash names it.
struct FatalAssertion {
  const char* condition;
  const char* file;
  int line;
};
inline thread_local FatalAssertion fatal_assertion{};

/// Prints the failed condition with its place and ends the process, unless on_failed_assertion throws.
[[noreturn]] inline void assertion_failed(const char* condition, const char* file, int line) {
  if (on_failed_assertion != nullptr) on_failed_assertion(condition, file, line);
  fatal_assertion = {condition, file, line};
  std::fprintf(stderr, "assertion failed: %s at %s:%d\n", condition, file, line);
  std::abort();
}

}  // namespace warren

#define WARREN_ASSERT(condition)                                          \
  do {                                                                    \
    if (!(condition)) [[unlikely]]                                        \
      ::warren::assertion_failed(#condition, __FILE__, __LINE__);         \
  } while (false)
