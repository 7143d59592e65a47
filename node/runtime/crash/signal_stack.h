#pragma once
// Gives threads a second stack, on which a signal handler can run after their own has overflowed.

#include <pthread.h>

namespace warren::server {

/// The stack lasts as long as the calling thread. A thread that has one already keeps it.
void give_thread_a_signal_stack();

/// Calls the C library's pthread_create(), and gives the new thread such a stack.
int create_thread_with_signal_stack(pthread_t* thread, const pthread_attr_t* attributes,
                                    void* (*run)(void*), void* argument);

}  // namespace warren::server
