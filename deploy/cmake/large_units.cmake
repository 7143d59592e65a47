# Large combined units. Most of the time of a compilation goes into headers and the templates that they instantiate, so
# a first build is fastest with few units. An edit then recompiles more, so only release builds use them by default.

string(REGEX MATCH "^Rel" release_build "${CMAKE_BUILD_TYPE}")
include(CMakeDependentOption)
cmake_dependent_option(WARREN_LARGE_UNITS "Compile most rooms and the tests in large combined units" ON
                       "WARREN_UNITY;release_build" OFF)
set(WARREN_LARGE_UNIT_FILES 24)
# The rooms with heavy headers. The others keep small units, because tests and tools link only parts of them.
string(JOIN "|" WARREN_LARGE_UNIT_FOLDERS storage/disc cluster
       "node/(app|bridges|broker|clients|config|control|ctl|http|migration|net|protocols|queues|runtime|stats)")
set(WARREN_LARGE_UNIT_FOLDERS "^(${WARREN_LARGE_UNIT_FOLDERS})(/|$)")

# defined_names(<variable> <source>): the types, functions and variables that a source defines outside classes.
# clang-format does not indent inside a namespace, so each of them begins in the first column.
function(defined_names variable source)
  file(READ ${source} text)
  string(REGEX REPLACE "\\[\\[[a-z_]+\\]\\] |\n(using )?namespace [^\n]*" "" text "${text}")
  string(REGEX REPLACE "[][;]| final| :" " =" text "${text}")
  string(REGEX MATCHALL "\n[A-Za-z][^(={\n]*[ *&][A-Za-z_][A-Za-z_0-9]*( =| ?{|\\()" names "${text}")
  list(TRANSFORM names REPLACE "^.*[ *&]([A-Za-z_][A-Za-z_0-9]*)[ ={(]+$" "\\1")
  set(${variable} ${names} PARENT_SCOPE)
endfunction()

# large_units(<variable> <prefix> [APART file...] SOURCES source...): instead of the sources, files <prefix>_N.cpp that
# include many of them each. Sources that define the same name go into different units. APART: the names of sources
# that get a unit of their own, because they disagree with another source in some other way.
function(large_units variable prefix)
  cmake_parse_arguments(ARG "" "" "APART;SOURCES" ${ARGN})
  if(NOT WARREN_LARGE_UNITS)
    set(${variable} ${ARG_SOURCES} PARENT_SCOPE)
    return()
  endif()
  set(files)
  set(numbers)
  foreach(source ${ARG_SOURCES})
    get_filename_component(source ${source} ABSOLUTE)
    get_filename_component(name ${source} NAME)
    if(name IN_LIST ARG_APART)
      list(APPEND files ${source})
      continue()
    endif()
    defined_names(names ${source})
    list(LENGTH numbers chosen)
    foreach(number ${numbers})
      set(free ${names_${number}})
      list(REMOVE_ITEM free "" ${names})
      list(LENGTH sources_${number} count)
      if(count LESS WARREN_LARGE_UNIT_FILES AND "${free}" STREQUAL "${names_${number}}")
        set(chosen ${number})
        break()
      endif()
    endforeach()
    if(NOT chosen IN_LIST numbers)
      list(APPEND numbers ${chosen})
    endif()
    file(RELATIVE_PATH path ${CMAKE_SOURCE_DIR} ${source})
    list(APPEND sources_${chosen} "#include \"${path}\"\n")
    list(APPEND names_${chosen} ${names})
  endforeach()
  foreach(number ${numbers})
    set(file ${CMAKE_CURRENT_BINARY_DIR}/${prefix}_large_${number}.cpp)
    string(JOIN "" text ${sources_${number}})
    file(CONFIGURE OUTPUT ${file} CONTENT "${text}" @ONLY)
    set_source_files_properties(${file} PROPERTIES COMPILE_OPTIONS $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
    list(APPEND files ${file})
  endforeach()
  set(${variable} ${files} PARENT_SCOPE)
endfunction()
