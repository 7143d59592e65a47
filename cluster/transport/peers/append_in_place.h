#pragma once
// Lets a reader write directly to the end of a string. Pure; private to cluster/transport.

#include <cstddef>
#include <functional>
#include <span>
#include <string>

namespace warren::transport {

/// Gives `fill` room for `most` bytes behind `text`, and keeps as many as `fill` returns.
void append_in_place(std::string& text, std::size_t most,
                     const std::function<std::size_t(std::span<char>)>& fill);

}  // namespace warren::transport
