#include "cluster/transport/peers/append_in_place.h"

namespace warren::transport {

// This file is compiled as C++23. C++20 must clear the room first, which costs as much as a copy.
void append_in_place(std::string& text, std::size_t most,
                     const std::function<std::size_t(std::span<char>)>& fill) {
  const std::size_t size = text.size();
#ifdef __cpp_lib_string_resize_and_overwrite
  text.resize_and_overwrite(size + most, [&](char* data, std::size_t) {
    return size + fill({data + size, most});
  });
#else
  text.resize(size + most);
  text.resize(size + fill({text.data() + size, most}));
#endif
}

}  // namespace warren::transport
