// Runs oauth2-mock-server for one client. Arguments: the library's path, the port, the client's id
// and secret, and the life of a token in seconds.
const [library, port, id, secret, life] = process.argv.slice(2);
const { OAuth2Server } = await import(library);

const server = new OAuth2Server();
await server.issuer.keys.generate("RS256");
server.service.on("beforeTokenSigning", (token, request) => {
  token.payload.sub = id;
  token.payload.aud = request.body.audience;
  token.payload.exp = token.payload.iat + Number(life);
});
server.service.on("beforeResponse", (response, request) => {
  response.body.expires_in = Number(life);
  if (request.headers.authorization !== "Basic " + btoa(id + ":" + secret)) {
    response.statusCode = 401;
    response.body = { error: "invalid_client" };
  }
});
await server.start(Number(port), "127.0.0.1");
