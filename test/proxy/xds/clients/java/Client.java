// The client for grpc-java. ../README.md describes its commands.

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Scanner;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

public final class Client {
  private static final long TIMEOUT_MS = 5_000;
  private static final Gson JSON = new Gson();
  private static final MethodDescriptor<String, String> WHO =
      MethodDescriptor.newBuilder(new Text(), new Text())
          .setType(MethodDescriptor.MethodType.UNARY)
          .setFullMethodName("test.Echo/Who")
          .build();

  private static final class Text implements MethodDescriptor.Marshaller<String> {
    @Override
    public InputStream stream(String text) {
      return new ByteArrayInputStream(text.getBytes(UTF_8));
    }

    @Override
    public String parse(InputStream bytes) {
      try {
        return new String(bytes.readAllBytes(), UTF_8);
      } catch (IOException error) {
        throw new UncheckedIOException(error);
      }
    }
  }

  private record Failure(int code, String message) {}

  private static final class Run {
    private final Channel channel;
    private final int id;
    private final int delayMs;
    private final int pauseMs;
    private final AtomicInteger callsLeft;
    private final AtomicInteger callersLeft;
    private final Map<String, Integer> instances = new ConcurrentHashMap<>();
    private final Map<Failure, Integer> failures = new ConcurrentHashMap<>();

    Run(Channel shared, String[] words) {
      id = Integer.parseInt(words[1]);
      callsLeft = new AtomicInteger(Integer.parseInt(words[2]));
      callersLeft = new AtomicInteger(Integer.parseInt(words[3]));
      delayMs = Integer.parseInt(words[4]);
      pauseMs = Integer.parseInt(words[5]);
      var headers = new Metadata();
      if (words.length > 6) {
        headers.put(Metadata.Key.of(words[6], Metadata.ASCII_STRING_MARSHALLER), words[7]);
      }
      channel = ClientInterceptors.intercept(shared, MetadataUtils.newAttachHeadersInterceptor(headers));
    }

    void start() {
      for (int left = callersLeft.get(); left > 0; left--) {
        new Thread(this::keepCalling).start();
      }
    }

    void stop() {
      callsLeft.set(0);
    }

    private void keepCalling() {
      while (callsLeft.getAndDecrement() > 0) {
        call();
        try {
          Thread.sleep(pauseMs);
        } catch (InterruptedException error) {
          throw new IllegalStateException(error);
        }
      }
      if (callersLeft.decrementAndGet() == 0) {
        report();
      }
    }

    private void call() {
      var options = CallOptions.DEFAULT.withDeadlineAfter(TIMEOUT_MS + delayMs, TimeUnit.MILLISECONDS);
      try {
        instances.merge(ClientCalls.blockingUnaryCall(channel, WHO, options, String.valueOf(delayMs)), 1, Integer::sum);
      } catch (StatusRuntimeException error) {
        var status = error.getStatus();
        var failure = new Failure(status.getCode().value(), Objects.toString(status.getDescription(), ""));
        failures.merge(failure, 1, Integer::sum);
      }
    }

    private void report() {
      var errors =
          failures.keySet().stream()
              .map(each -> Map.of("code", each.code(), "message", each.message(), "count", failures.get(each)))
              .toList();
      System.out.println(JSON.toJson(Map.of("id", id, "instances", instances, "errors", errors)));
    }
  }

  public static void main(String[] args) {
    // The library's threads would otherwise keep a broken program alive.
    Thread.setDefaultUncaughtExceptionHandler(
        (thread, error) -> {
          error.printStackTrace();
          System.exit(1);
        });
    var channel = Grpc.newChannelBuilder(args[0], InsecureChannelCredentials.create()).build();
    System.out.println(JSON.toJson(Map.of("ready", true)));
    var runs = new HashMap<String, Run>();
    for (var lines = new Scanner(System.in, UTF_8); lines.hasNextLine(); ) {
      var words = lines.nextLine().split(" ");
      switch (words[0]) {
        case "run" -> runs.computeIfAbsent(words[1], id -> new Run(channel, words)).start();
        case "stop" -> runs.get(words[1]).stop();
        default -> throw new IllegalArgumentException("unknown command: " + words[0]);
      }
    }
    System.exit(0);
  }
}
