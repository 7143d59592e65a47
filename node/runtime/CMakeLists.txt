warren_room(warren_runtime DEPS warren_app warren_lifecycle TOGETHER
            ALONE certificate_expiry.cpp cluster_service.cpp shared_settings.cpp warning_watch.cpp)
