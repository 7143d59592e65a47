#include "node/control/repair/lost_queues.h"

#include <boost/json.hpp>
#include <charconv>

namespace warren::server {

boost::json::object queue_name_row(const metadata::QueueDef& queue) {
  return {{"vhost", queue.vhost}, {queue.delays ? "delayed_exchange" : "queue", queue.name}};
}

std::vector<std::uint64_t> member_numbers(const std::vector<std::string>& words) {
  std::vector<std::uint64_t> numbers;
  for (const std::string& word : words)
    if (std::uint64_t number = 0;
        std::from_chars(word.data(), word.data() + word.size(), number, 16).ec == std::errc())
      numbers.push_back(number);
  return numbers;
}

}  // namespace warren::server
