/* `getaddrinfo COUNT DELAY_MS` looks the service up for each request, and connects to the first address. */
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static const char *call(const char *delay_ms) {
  static char response[1024];
  struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *first;
  if (getaddrinfo("web.service.rollcall.internal", "8080", &hints, &first) != 0) return "error: no address";
  int server = socket(first->ai_family, SOCK_STREAM, 0);
  ssize_t length = 0, part;
  if (connect(server, first->ai_addr, first->ai_addrlen) == 0) {
    dprintf(server, "POST /%s HTTP/1.1\r\nHost: web\r\nConnection: close\r\n\r\n", delay_ms);
    while ((part = read(server, response + length, sizeof response - 1 - length)) > 0) length += part;
  }
  close(server);
  freeaddrinfo(first);
  response[length] = 0;
  const char *body = strstr(response, "\r\n\r\n");
  return body ? body + 4 : "error: no response";
}

int main(int count, char **arguments) {
  if (count != 3) return 2;
  for (int left = atoi(arguments[1]); left > 0; left--) {
    puts(call(arguments[2]));
    fflush(stdout);
  }
  return 0;
}
