# By hand: see README.md.
foreach(bench storage_bench layout_bench)
  add_executable(${bench} EXCLUDE_FROM_ALL ${bench}.cpp)
  target_link_libraries(${bench} PRIVATE warren_storage_disc warren_storage_journal)
  if(TARGET PkgConfig::JEMALLOC)
    target_link_libraries(${bench} PRIVATE PkgConfig::JEMALLOC)
  endif()
endforeach()
