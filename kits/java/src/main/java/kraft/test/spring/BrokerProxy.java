package kraft.test.spring;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.Set;
import org.aopalliance.intercept.MethodInterceptor;
import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.framework.ProxyFactory;

/**
 * Gives a {@link Broker} one of Spring's types. No compiled class could have them all: EmbeddedKafkaBroker is a class in
 * spring-kafka 3.0 and an interface since, and tests also ask for its two implementations.
 */
record BrokerProxy(Broker broker) implements InvocationHandler {
    /** These do nothing to a broker of Spring that runs, either. */
    private static final Set<String> BEFORE_START =
        Set.of("afterPropertiesSet", "kafkaPorts", "brokerProperties", "brokerProperty", "brokerListProperty");

    Object as(Class<?> type) {
        if (type.isInterface()) {
            return Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, this);
        }
        ProxyFactory subclass = new ProxyFactory();
        subclass.setTargetClass(type);
        subclass.setProxyTargetClass(true);
        subclass.addAdvice((MethodInterceptor) call ->
            invoke(((ProxyMethodInvocation) call).getProxy(), call.getMethod(), call.getArguments()));
        return subclass.getProxy(type.getClassLoader());
    }

    @Override
    public Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
        if (method.getName().equals("equals")) {
            return proxy == arguments[0];
        }
        if (BEFORE_START.contains(method.getName())) {
            return proxy;
        }
        try {
            Method own = Broker.class.getMethod(method.getName(), method.getParameterTypes());
            Object result = own.invoke(broker, arguments);
            // Spring's setters can be chained.
            return own.getReturnType() == void.class ? proxy : result;
        } catch (InvocationTargetException error) {
            throw error.getCause();
        } catch (NoSuchMethodException error) {
            throw new UnsupportedOperationException(method.getName() + " needs servers inside the JVM, and kraft's brokers are"
                + " processes. Inject kraft.test.Kafka to kill, restart or inspect them");
        }
    }
}
