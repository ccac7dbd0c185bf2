/* Holds a TCP socket and waits. With -DGO, it has the section by which Trial knows a Go program. */
#include <arpa/inet.h>
#include <stdio.h>
#include <unistd.h>

#ifdef GO
__attribute__((used, section(".go.buildinfo"))) static const char build_info[] = "Go";
#endif

int main(void) {
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
  int listener = socket(AF_INET, SOCK_STREAM, 0);
  if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 1)) return 1;

  puts("ready");
  fflush(stdout);
  pause();
}
