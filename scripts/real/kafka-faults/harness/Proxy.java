import java.io.DataInputStream;
import java.io.IOException;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.RequestHeader;

/**
 * A network link that delays chosen requests or responses, and never alters them.
 * As in TCP, a held message blocks those behind it, and a held request still arrives after its sender has gone.
 */
final class Proxy {
    /** A held request is read only this far, so the sender of a large one stalls in mid-write. */
    private static final int WINDOW_BYTES = 64 * 1024;

    private final ServerSocket listener = Loopback.listen(WINDOW_BYTES);
    private final List<Hold> requestHolds = new CopyOnWriteArrayList<>();
    private final List<Hold> responseHolds = new CopyOnWriteArrayList<>();
    private final Queue<Exchange> exchanges = new ConcurrentLinkedQueue<>();

    /** A request, and its response once the node has sent one. */
    static final class Exchange {
        final RequestHeader header;
        final int requestBytes;
        private final ByteBuffer body;
        private final Socket client;
        private volatile byte[] response;

        private Exchange(byte[] request, Socket client) {
            this.body = ByteBuffer.wrap(request);
            this.header = RequestHeader.parse(body);
            this.requestBytes = request.length;
            this.client = client;
        }

        /** Returns the ...RequestData. A held request must fit into the window. */
        ApiMessage request() {
            ApiMessage request = header.apiKey().messageType.newRequest();
            request.read(new ByteBufferAccessor(body.duplicate()), header.apiVersion());
            return request;
        }

        boolean answered() {
            return response != null;
        }

        AbstractResponse response() throws Exception {
            if (!answered()) {
                Steps.await(header.apiKey() + " is answered", this::answered);
            }
            return AbstractResponse.parseResponse(ByteBuffer.wrap(response), header);
        }

        /** Waits for the response and returns its errors. */
        Set<Errors> errors() throws Exception {
            return response().errorCounts().keySet().stream().filter(error -> error != Errors.NONE).collect(Collectors.toSet());
        }

        /** Breaks the client's connection. */
        void disconnect() throws IOException {
            client.close();
        }
    }

    static final class Hold {
        private final Predicate<Exchange> filter;
        private final List<Exchange> caught = new CopyOnWriteArrayList<>();
        private final CountDownLatch released = new CountDownLatch(1);

        private Hold(Predicate<Exchange> filter) {
            this.filter = filter;
        }

        /** Waits for the first message to be held. */
        Exchange await(String step) throws Exception {
            Steps.await(step, () -> !caught.isEmpty());
            return caught.get(0);
        }

        void release() {
            released.countDown();
        }

        private void apply(Exchange exchange) throws InterruptedException {
            if (released.getCount() > 0 && filter.test(exchange)) {
                caught.add(exchange);
                released.await();
            }
        }
    }

    Proxy(int targetPort) throws IOException {
        Steps.background(() -> {
            while (true) {
                Socket client = listener.accept();
                Steps.background(() -> serve(client, targetPort));
            }
        });
    }

    static Predicate<Exchange> all(ApiKeys api) {
        return exchange -> exchange.header.apiKey() == api;
    }

    static Predicate<Exchange> next(ApiKeys api) {
        var used = new AtomicBoolean();
        return all(api).and(exchange -> !used.getAndSet(true));
    }

    static Predicate<Exchange> from(String clientId) {
        return exchange -> clientId.equals(exchange.header.clientId());
    }

    Hold holdRequests(Predicate<Exchange> filter) {
        var hold = new Hold(filter);
        requestHolds.add(hold);
        return hold;
    }

    Hold holdResponses(Predicate<Exchange> filter) {
        var hold = new Hold(filter);
        responseHolds.add(hold);
        return hold;
    }

    /** Lists the matching exchanges so far, oldest first. */
    List<Exchange> seen(Predicate<Exchange> filter) {
        return exchanges.stream().filter(filter).toList();
    }

    int countErrors(ApiKeys api, Errors error) throws Exception {
        int count = 0;
        for (var exchange : seen(all(api).and(Exchange::answered))) {
            count += exchange.errors().contains(error) ? 1 : 0;
        }
        return count;
    }

    String address() {
        return Loopback.address(listener.getLocalPort());
    }

    private void serve(Socket client, int targetPort) throws Exception {
        try (client; Socket server = Loopback.connect(targetPort)) {
            client.setTcpNoDelay(true);
            var byCorrelationId = new ConcurrentHashMap<Integer, Exchange>();
            Steps.background(() -> forwardRequests(client, server, byCorrelationId));
            while (true) {
                byte[] frame = Wire.read(server);
                var exchange = byCorrelationId.remove(ByteBuffer.wrap(frame).getInt());
                exchange.response = frame;
                for (var hold : responseHolds) {
                    hold.apply(exchange);
                }
                Wire.write(client, frame);
            }
        }
    }

    private void forwardRequests(Socket client, Socket server, Map<Integer, Exchange> byCorrelationId) throws Exception {
        try {
            var in = new DataInputStream(client.getInputStream());
            while (true) {
                byte[] frame = new byte[Wire.readSize(client)];
                int head = Math.min(frame.length, WINDOW_BYTES);
                in.readFully(frame, 0, head);
                var exchange = new Exchange(frame, client);
                byCorrelationId.put(exchange.header.correlationId(), exchange);
                exchanges.add(exchange);
                for (var hold : requestHolds) {
                    hold.apply(exchange);
                }
                in.readFully(frame, head, frame.length - head);
                Wire.write(server, frame);
            }
        } finally {
            server.shutdownOutput();
        }
    }
}
