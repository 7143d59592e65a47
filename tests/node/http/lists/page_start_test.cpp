#include "node/http/lists/page_start.h"

#include <gtest/gtest.h>

#include <string>

#include "node/stats/page_selection.h"

namespace warren::http {
namespace {

namespace json = boost::json;

/// Three members with 40 objects each, whose keys and names repeat.
struct PagedMembers {
  ListQuery query;
  std::string older_member;  ///< ignores the selection
  std::size_t rows_built{0};

  void ask(const json::object& select, const std::function<void(const json::object&)>& take) {
    json::object args;
    args["select"] = select;
    int id = 0;
    for (const char* member : {"a", "b", "c"}) {
      server::PageSelection page(member == older_member ? json::object() : args, member);
      for (int i = 0; i < 40; ++i, ++id) {
        const std::string name = (id % 4 == 0 ? "other" : "client") + std::to_string(id % 3);
        const auto build = [this, id, name] {
          ++rows_built;
          return json::object{{"id", id}, {"vhost", "/"}, {"name", name}, {"size", id % 5}};
        };
        if (!page.is_paged())
          take(build());
        else if (const SortKey key = SortKey::of(id % 5); page.offer(key, "/", name))
          page.keep(key, {"/", name}, build);
      }
      while (page.is_paged() && page.send_next(take)) continue;
    }
  }

  std::string answer(const json::object& select) {
    Listing listing(query, Listing::Order::by_name);
    ask(select, [&](const json::object& row) {
      const auto omitted = server::OmittedRows::from_row(row);
      omitted ? listing.add_omitted(*omitted) : listing.add(row);
    });
    std::string text;
    while (listing.next(text) != Next::end) continue;
    return text;
  }

  std::string selected_answer() {
    json::object select{{"filter", query.names.text()},
                        {"reverse", query.reverse},
                        {"limit", query.rows_needed()},
                        {"keys_only", true}};
    PageStart start(query);
    ask(select, [&](const json::object& row) { start.add(row); });
    while (start.count_next()) continue;
    select.erase("keys_only");
    if (start.is_known()) {
      select["skip"] = start.skips();
      select["limit"] = query.page_size;
    }
    return answer(select);
  }
};

ListQuery page_by_size(std::size_t page, bool is_reversed) {
  return {.sort = {"size"},
          .reverse = is_reversed,
          .names = {"client", false},
          .page = page,
          .page_size = 7};
}

TEST(SelectedPages, EqualThePagesOfAllRowsAlsoWithAnOlderMember) {
  for (const char* older_member : {"", "b"})
    for (const bool is_reversed : {false, true})
      for (std::size_t page = 1; page <= 13; ++page) {
        PagedMembers members{page_by_size(page, is_reversed), older_member};
        EXPECT_EQ(members.selected_answer(), members.answer({})) << older_member << is_reversed;
      }
}

TEST(SelectedPages, CostEachMemberOnePageOfRows) {
  PagedMembers members{page_by_size(9, false)};
  members.selected_answer();
  EXPECT_LE(members.rows_built, 3 * members.query.page_size);
}

}  // namespace
}  // namespace warren::http
