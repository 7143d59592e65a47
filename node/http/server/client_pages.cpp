#include "node/http/server/client_pages.h"

#include <memory>
#include <string>
#include <utility>

#include "base/json_memory.h"
#include "base/json_text.h"
#include "node/http/lists/page_start.h"
#include "node/http/lists/rows.h"

namespace warren::http {

namespace json = boost::json;

namespace {

constexpr std::size_t kFewClientRows = 100;

void skip_earlier_pages(Call::Question& question, const json::object& skips,
                        std::size_t page_size) {
  json::object& select = question.args["select"].as_object();
  select["skip"] = skips;
  select["limit"] = page_size;
}

}  // namespace

void list_selected(const CallRef& call, Call::Question question, Call::Shape shape,
                   Listing::Order order) {
  const auto query = ListQuery::read(call->request);
  if (!query || !query->page) return call->list(question, std::move(shape), order);
  json::object& select = question.args["select"].as_object();
  select["filter"] = query->names.text();
  select["use_regex"] = query->names.pattern();
  select["sort"] = call->request.parameter("sort");
  select["reverse"] = query->reverse && !query->sort.empty();
  select["limit"] = query->rows_needed();
  const bool is_alone = call->node.cluster().other_names().empty();
  if (is_alone) {
    json::object skips;
    skips[call->node.settings().node_name] = query->rows_before();
    skip_earlier_pages(question, skips, query->page_size);
  }
  if (is_alone || query->rows_before() <= kFewClientRows)
    return call->list(question, std::move(shape), order);

  Call::Question for_keys = question;
  for_keys.args["select"].as_object()["keys_only"] = true;
  auto start = std::make_shared<PageStart>(*query, AnswerCharge(call->node.listings().account));
  auto ask_for_rows = [call, start, order, question = std::move(question), shape = std::move(shape),
                       page_size = query->page_size]() mutable {
    if (start->count_next()) return true;
    if (start->is_known()) skip_earlier_pages(question, start->skips(), page_size);
    call->list(question, std::move(shape), order);
    return false;
  };
  call->each(for_keys, std::bind_front(&PageStart::add, start),
             [call, step = std::move(ask_for_rows)] { call->work("http list", step); });
}

void answer_with_consumers(const CallRef& call, json::object object, json::array consumers) {
  json::array& details = object["consumer_details"].emplace_array();
  if (consumers.size() <= kFewClientRows) {
    for (const json::value& row : consumers) details.push_back(consumer_json(row.as_object()));
    return call->ok(std::move(object));
  }
  if (const auto query = ListQuery::read(call->request))
    object = choose(std::move(object), query->columns);
  const bool is_wanted = object.erase("consumer_details") != 0;
  Response response;
  append_json(response.body, object);
  response.body.pop_back();
  if (is_wanted)
    response.body += object.empty() ? R"("consumer_details":[)" : R"(,"consumer_details":[)";
  auto charge = std::make_shared<AnswerCharge>(call->node.listings().account);
  charge->set(consumers.size() * memory_of(consumers.front().as_object()));
  response.more = [rows = std::make_shared<json::array>(std::move(consumers)), charge, is_wanted,
                   next = std::size_t{0}](std::string& out, const auto&) mutable {
    // Unwanted rows are also freed one by one.
    const json::object row = std::move((*rows)[next].as_object());
    const bool is_last = ++next == rows->size();
    if (is_wanted) {
      append_json(out, consumer_json(row));
      out.push_back(is_last ? ']' : ',');
    }
    if (is_last) out.push_back('}');
    return is_last ? Next::end : Next::more;
  };
  call->respond(std::move(response));
}

}  // namespace warren::http
