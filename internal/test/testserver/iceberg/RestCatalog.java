import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;
import org.apache.hadoop.conf.Configuration;
import org.apache.iceberg.CatalogUtil;
import org.apache.iceberg.rest.HTTPRequest;
import org.apache.iceberg.rest.RESTCatalogAdapter;
import org.apache.iceberg.rest.RESTCatalogServlet;
import org.apache.iceberg.rest.RESTResponse;
import org.apache.iceberg.rest.responses.ErrorResponse;
import org.apache.iceberg.rest.responses.LoadTableResponse;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.servlet.ServletContextHandler;
import org.eclipse.jetty.servlet.ServletHolder;

/**
 * Serves Iceberg's own REST catalog on loopback. The arguments are the port, and the catalog's
 * properties as key=value. Those for S3 are vended with each table.
 */
public class RestCatalog {
  public static void main(String[] args) throws Exception {
    var properties = new HashMap<String, String>();
    for (int i = 1; i < args.length; i++) {
      var pair = args[i].split("=", 2);
      properties.put(pair[0], pair[1]);
    }
    var vended = new HashMap<>(properties);
    vended.keySet().removeIf(key -> !key.startsWith("s3.") && !key.startsWith("client."));

    // The tests write into the same folders, as another user.
    var hadoop = new Configuration();
    hadoop.set("fs.permissions.umask-mode", "000");

    var adapter = new RESTCatalogAdapter(CatalogUtil.buildIcebergCatalog("rest", properties, hadoop)) {
      @Override
      protected <T extends RESTResponse> T execute(HTTPRequest request, Class<T> type,
          Consumer<ErrorResponse> errors, Consumer<Map<String, String>> headers) {
        T answer = super.execute(request, type, errors, headers);
        if (answer instanceof LoadTableResponse table) {
          table.config().putAll(vended);
        }
        return answer;
      }
    };
    var handler = new ServletContextHandler();
    handler.addServlet(new ServletHolder(new RESTCatalogServlet(adapter)), "/*");
    var server = new Server(new InetSocketAddress("127.0.0.1", Integer.parseInt(args[0])));
    server.setHandler(handler);
    server.start();
    server.join();
  }
}
