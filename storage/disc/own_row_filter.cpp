#include "storage/disc/own_row_filter.h"

#include <optional>
#include <string>
#include <utility>

#include "storage/disc/bodies/named_body_rows.h"

namespace warren::storage {
namespace {

class OwnRowFilter final : public rocksdb::CompactionFilter {
 public:
  OwnRowFilter(const FloorTable& floors, const BodyUsers& users, std::uint64_t first_growing)
      : floors_(floors), users_(users), first_growing_(first_growing) {}

  bool Filter(int /*level*/, const rocksdb::Slice& key, const rocksdb::Slice& value,
              std::string* /*new_value*/, bool* /*changed*/) const override {
    if (const auto body = decode_place_key(key.ToStringView())) return *body < first_growing_;
    if (!floors_.is_loaded()) return false;
    if (const auto user = decode_body_user_key(key.ToStringView())) return !is_live(*user);
    if (!is_body_name_key(key.ToStringView())) return false;
    const auto place = decode_body_place(value.ToStringView());
    if (!place) return false;
    const auto user =
        users_.first_recorded_user(place->body, [this](BodyUser one) { return is_live(one); });
    return user && !*user;
  }
  const char* Name() const override { return "warren.own_row_filter"; }

 private:
  bool is_live(BodyUser user) const {
    if (!snapshot_) snapshot_ = floors_.snapshot();
    return users_.is_live(user, *snapshot_);
  }

  const FloorTable& floors_;
  const BodyUsers& users_;
  const std::uint64_t first_growing_;
  mutable std::optional<FloorSnapshot> snapshot_;  // most tables have no such rows
};

class OwnRowFilters final : public rocksdb::CompactionFilterFactory {
 public:
  OwnRowFilters(std::shared_ptr<const FloorTable> floors, std::shared_ptr<const BodyUsers> users,
                std::shared_ptr<const GrowingTables> growing)
      : floors_(std::move(floors)), users_(std::move(users)), growing_(std::move(growing)) {}

  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context& /*context*/) override {
    return std::make_unique<OwnRowFilter>(*floors_, *users_, growing_->first_listed());
  }
  const char* Name() const override { return "warren.own_row_filters"; }

 private:
  std::shared_ptr<const FloorTable> floors_;
  std::shared_ptr<const BodyUsers> users_;
  std::shared_ptr<const GrowingTables> growing_;
};

}  // namespace

std::shared_ptr<rocksdb::CompactionFilterFactory> make_own_row_filters(
    std::shared_ptr<const FloorTable> floors, std::shared_ptr<const BodyUsers> users,
    std::shared_ptr<const GrowingTables> growing) {
  return std::make_shared<OwnRowFilters>(std::move(floors), std::move(users), std::move(growing));
}

}  // namespace warren::storage
