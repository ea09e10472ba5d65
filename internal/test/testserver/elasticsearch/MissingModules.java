package forebay;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.elasticsearch.Build;
import org.elasticsearch.client.internal.node.NodeClient;
import org.elasticsearch.cluster.metadata.DataStream;
import org.elasticsearch.cluster.metadata.IndexNameExpressionResolver;
import org.elasticsearch.cluster.node.DiscoveryNodes;
import org.elasticsearch.common.io.stream.NamedWriteableRegistry;
import org.elasticsearch.common.settings.*;
import org.elasticsearch.features.*;
import org.elasticsearch.index.mapper.Mapper;
import org.elasticsearch.index.mapper.TextFieldMapper;
import org.elasticsearch.plugins.*;
import org.elasticsearch.rest.*;

/** Adds what the tests need of the modules that Maven Central's Elasticsearch lacks. */
public class MissingModules extends Plugin implements ActionPlugin, MapperPlugin {
  /** The failure store is in the core, but the module data-streams turns it on. */
  public static class FailureStore implements FeatureSpecification {
    @Override
    public Set<NodeFeature> getFeatures() {
      return Set.of(DataStream.DATA_STREAM_FAILURE_STORE_FEATURE);
    }
  }

  /** The failure store's mapping has this type of the module mapper-extras. */
  @Override
  public Map<String, Mapper.TypeParser> getMappers() {
    return Map.of("match_only_text", TextFieldMapper.PARSER);
  }

  /** Stands in for the module rest-root. */
  static class Root implements RestHandler {
    @Override
    public List<Route> routes() {
      return List.of(new Route(RestRequest.Method.GET, "/"));
    }

    @Override
    public void handleRequest(RestRequest request, RestChannel channel, NodeClient client) {
      String about = "{\"version\":{\"number\":\"" + Build.current().version() + "\"}}";
      channel.sendResponse(new RestResponse(RestStatus.OK, "application/json", about));
    }
  }

  @Override
  public Collection<RestHandler> getRestHandlers(
      Settings settings, NamedWriteableRegistry registry, RestController controller,
      ClusterSettings cluster, IndexScopedSettings index, SettingsFilter filter,
      IndexNameExpressionResolver resolver, Supplier<DiscoveryNodes> nodes, Predicate<NodeFeature> features) {
    return List.of(new Root());
  }
}
