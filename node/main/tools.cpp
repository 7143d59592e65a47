// The entry point of rabbitmqctl and the related tools. They are a separate program because hosts
// start one every second, and loading a node's libraries would take most of the run time.

#include "node/ctl/ctl.h"

int main(int argc, char** argv) { return warren::ctl::ctl_main(argc, argv); }
