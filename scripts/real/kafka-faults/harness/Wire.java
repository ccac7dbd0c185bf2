import java.io.DataInputStream;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.RequestUtils;
import org.apache.kafka.common.utils.Utils;

/** A connection for single requests to one node, without a client's routing and retries. */
final class Wire implements AutoCloseable {
    private final Socket socket;

    Wire(int port) throws IOException {
        socket = Loopback.connect(port);
    }

    /** Sends a ...RequestData and returns the matching ...ResponseData. */
    @SuppressWarnings("unchecked")
    <T extends ApiMessage> T call(ApiMessage request, int version) throws IOException {
        var header = new RequestHeader(ApiKeys.forId(request.apiKey()), (short) version, "harness", 0);
        write(socket, Utils.toArray(RequestUtils.serialize(header.data(), header.headerVersion(), request, (short) version)));
        return (T) AbstractResponse.parseResponse(ByteBuffer.wrap(read(socket)), header).data();
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }

    static int readSize(Socket from) throws IOException {
        byte[] size = new byte[Integer.BYTES];
        new DataInputStream(from.getInputStream()).readFully(size);
        return ByteBuffer.wrap(size).getInt();
    }

    static byte[] read(Socket from) throws IOException {
        byte[] frame = new byte[readSize(from)];
        new DataInputStream(from.getInputStream()).readFully(frame);
        return frame;
    }

    static void write(Socket to, byte[] frame) throws IOException {
        to.getOutputStream().write(ByteBuffer.allocate(Integer.BYTES + frame.length).putInt(frame.length).put(frame).array());
    }
}
