import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;

/** Sends one request with Java's client as it comes: METHOD URL [BODY]. Prints the status and the answer. */
class Ask {
  public static void main(String[] args) throws Exception {
    var body = args.length > 2 ? BodyPublishers.ofString(args[2]) : BodyPublishers.noBody();
    var request = HttpRequest.newBuilder(URI.create(args[1])).method(args[0], body).header("Content-Type", "application/json");
    var answer = HttpClient.newHttpClient().send(request.build(), BodyHandlers.ofString());
    System.out.println(answer.statusCode() + " " + answer.body());
  }
}
