import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** Sockets on 127.0.0.1. */
final class Loopback {
    private static final String HOST = "127.0.0.1";
    private static final List<Socket> RESERVED = new CopyOnWriteArrayList<>();

    static String address(int port) {
        return HOST + ":" + port;
    }

    /** Picks a free port. Linux lets us keep it bound beside Kafka's listener, so nobody takes it while the node is down. */
    static int reservePort() throws IOException {
        var socket = new Socket();
        socket.setReuseAddress(true);
        socket.bind(new InetSocketAddress(HOST, 0));
        if (System.getProperty("os.name").equals("Linux")) {
            RESERVED.add(socket);
        } else {
            socket.close();
        }
        return socket.getLocalPort();
    }

    static ServerSocket listen(int receiveBufferBytes) throws IOException {
        var listener = new ServerSocket();
        listener.setReceiveBufferSize(receiveBufferBytes);
        listener.bind(new InetSocketAddress(HOST, 0));
        return listener;
    }

    static Socket connect(int port) throws IOException {
        var socket = new Socket(HOST, port);
        socket.setTcpNoDelay(true);
        return socket;
    }
}
