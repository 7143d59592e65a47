warren_room(warren_runtime DEPS warren_app warren_lifecycle TOGETHER ALONE cluster_service.cpp)
