warren_room(warren_runtime DEPS warren_app TOGETHER ALONE cluster_service.cpp)
